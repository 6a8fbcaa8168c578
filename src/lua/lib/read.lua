-- The rest of a function that reads. The note of its outcome 'done' has the positions of the watched keys that do not
-- exist, with spaces between them.

local is_write = false
-- include lib/lease_checks.lua
-- include lib/command_checks.lua
-- include lib/exact_replies.lua
-- include lib/commands.lua

local outcome, size = run_commands(redis.pcall)
if size > max_size then return {'large', ''} end
local missing
for i = 1, watched_count do
  if redis.call('PTTL', keys[first_data_key + i - 1]) == -2 then
    missing = missing or {}
    missing[#missing + 1] = string.format('%d', i)
  end
end
if missing then outcome[2] = table.concat(missing, ' ') end
return outcome
