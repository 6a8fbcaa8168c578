-- Runs an application's commands that only read, and only if it still holds its leases. There may be none.
--
-- lib/guarded.lua describes the keys, the arguments and the reply. The last key never exists.
local keys, args = KEYS, ARGV
local absent_key = keys[#keys]

-- include lib/guarded.lua
-- include lib/command_checks.lua
-- include lib/exact_replies.lua
-- include lib/commands.lua
-- include lib/read.lua

-- A replica may lack the latest writes. It gives itself away by refusing this command, which changes nothing. Other
-- refusals must not fail a read, so only that one is repeated by redis.call, which ends the script with it.
local probe = redis.pcall('PEXPIRE', absent_key, '1')
if type(probe) == 'table' and string.find(probe.err, 'READONLY You') then redis.call('PEXPIRE', absent_key, '1') end

return reply_with(read(), '')
