-- Extends a lease or a share that is still the caller's.
--
-- KEYS: lease. ARGV: token, ttl in ms
--   to keep meta alive also: the key meta, and the retention in ms
-- Replies: 1 renewed; 0 gone; -1 taken
local key, meta_key, token, ttl, retention = keys[1], keys[2], args[1], args[2], args[3]
-- import read_key, extend_key
local value, totals, share = read_key(token, string.find(token, '+', 1, true))
if value == token then
  extend_key(ttl, retention)
  return 1
end
-- import server_time, extend_share, loss_of
if share and extend_share(token, share, ttl, retention, (server_time())) then return 1 end
return loss_of(token, value, totals)
