-- Renews a lease or a share whose token another process handed on, and reports its fence.
--
-- KEYS: lease, meta. ARGV: token, ttl in ms, retention in ms
-- Replies: {1, fence} renewed; {0} gone; {-1} taken; {-3} there is no higher fence
local key, meta_key, token, ttl, retention = keys[1], keys[2], args[1], args[2], args[3]
-- import server_time, read_key, repeat_grant, loss_of
local value, totals, share = read_key(token)
if not share and value ~= token then return {loss_of(token, value, totals)} end
local grant = repeat_grant(share, {token = token, floor = '0', who = ''}, ttl, retention, server_time())
return grant and {1, string.match(grant, '^%d+')} or {0}
