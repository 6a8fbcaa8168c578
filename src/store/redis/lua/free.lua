-- Frees a lease and hands it to nobody: for when only its own key can be reached.
--
-- KEYS: lease. ARGV: token
-- Replies: 1 released; 0 gone; -1 taken; {-2, command, error, key} the server refused a command
local REFUSED = -2
local call, key = redis.pcall, KEYS[1]
local holder = call('GET', key)
if type(holder) == 'table' then return {REFUSED, 'GET', holder.err, key} end
if holder ~= ARGV[1] then return holder and -1 or 0 end
local deleted = call('DEL', key)
if type(deleted) == 'table' then return {REFUSED, 'DEL', deleted.err, key} end
return 1
