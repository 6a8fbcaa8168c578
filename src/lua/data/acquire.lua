-- The first half of Client::update: asks for an exclusive lease, and runs the application's reads if it is granted.
--
-- The keys and arguments are those of one of the two included scripts, followed by those that lib/guarded.lua
-- describes. The leases there are the other names of a multi_lease. The last argument before the request's ID is the
-- number of the included script's keys. That script's reply is the LEASES of this one's, whose WORD is 'not_read' if
-- the reads have not run.
local function acquire_uncontended()
-- include acquire.lua
end

local function acquire_in_queue()
-- include queue/acquire.lua
end

local function read_and_reply(keys, args, grant)
-- include lib/guarded.lua
-- include lib/command_checks.lua
-- include lib/exact_replies.lua
-- include lib/commands.lua
-- include lib/read.lua
  return reply_with(read(), grant)
end

local key_count = ARGV[#ARGV - 1] + 0
local acquire, argument_count = acquire_uncontended, 6
if key_count > 3 then acquire, argument_count = acquire_in_queue, 12 end

local answer = acquire()
answer[#answer] = nil  -- the included script has taken an argument of the reads for the request's ID
if answer[1] == 'granted' then
  -- An error would tell the client that nothing was granted. It gets to see the error when it sends the reads alone.
  local keys, args = {unpack(KEYS, key_count + 1)}, {unpack(ARGV, argument_count + 1)}
  local has_read, reply = pcall(read_and_reply, keys, args, answer)
  if has_read then return reply end
end
return {'not_read', '', 0, answer, ARGV[#ARGV]}
