-- Extends a lease or a share that is still the caller's.
--
-- KEYS: lease. ARGV: token, ttl in ms
--   to keep meta alive also: the key meta, and the retention in ms
-- Replies: 1 renewed; 0 gone; -1 taken
local keys, args = KEYS, ARGV
local key, meta_key, token, ttl, retention = keys[1], keys[2], args[1], args[2], args[3]
-- import extend_key
local value = must('GET', key)
if value == token then
  extend_key(ttl, retention)
  return 1
end
-- import server_time, share_list, extend_share
if is_share_list(value) and extend_share(value, token, ttl, retention, (server_time())) then return 1 end
return value and -1 or 0
