-- Lengthens a lease that is still the caller's.
--
-- KEYS: lease. ARGV: token, ttl in ms
--   to keep meta alive also: the key meta, and the retention in ms
-- Replies: 1 renewed; 0 gone; -1 taken; {-2, command, error, key} the server refused a command
local REFUSED = -2
local call, key, ttl = redis.pcall, KEYS[1], ARGV[2]
local holder = call('GET', key)
if holder == ARGV[1] then
  local meta_key, retention = KEYS[2], ARGV[3]
  -- insert lengthen
  return 1
end
if type(holder) == 'table' then return {REFUSED, 'GET', holder.err, key} end
return holder and -1 or 0
