-- The first half of Client::update: asks for an exclusive lease, and runs the application's reads if it is granted.
--
-- The keys and arguments are those of one of the two included scripts, followed by those that lib/guarded.lua
-- describes. The leases there are the other names of a multi_lease. The last argument before the request's ID is the
-- number of the included script's keys. If the reads are 'done' or 'large', the reply is that outcome, followed by the
-- fence and the time of the grant. Otherwise it is that of the included script.
local first_key, first_argument = ARGV[#ARGV - 1] + 1, 7
local acquire
if first_key == 4 then
  function acquire()
-- include acquire.lua
  end
else
  first_argument = 13
  function acquire()
-- include queue/acquire.lua
  end
end

local answer = acquire()
answer[#answer] = ARGV[#ARGV]  -- the included script has taken an argument of the reads for the request's ID
if answer[1] ~= 'granted' then return answer end

local function read(keys, args)
  local last_word = #args - 2
-- include lib/guarded.lua
-- include lib/read.lua
end

-- An error would tell the client that nothing was granted. It gets to see any failure when it sends the reads alone.
local has_read, reply = pcall(read, KEYS, ARGV)
if not has_read or reply[1] ~= 'done' and reply[1] ~= 'large' then return answer end
for i = 2, #answer do reply[#reply + 1] = answer[i] end
return reply
