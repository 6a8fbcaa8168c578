-- Runs an application's commands that only read, and only if it still holds its leases. There may be none.
--
-- lib/guarded.lua describes the keys, the arguments and the reply. The last key never exists.
local function read(keys, args)
  local first_key, first_argument, last_word = 1, 1, #args - 1
-- include lib/guarded.lua
-- include lib/read.lua
end

-- A replica may lack the latest writes. It gives itself away by refusing this command, which changes nothing. Other
-- refusals must not fail a read, so only that one is repeated by redis.call, which ends the script with it.
local absent_key = KEYS[#KEYS]
local probe = redis.pcall('PEXPIRE', absent_key, '1')
if type(probe) == 'table' and string.find(probe.err, 'READONLY You') then redis.call('PEXPIRE', absent_key, '1') end

local reply = read(KEYS, ARGV)
reply[#reply + 1] = ARGV[#ARGV]
return reply
