-- Renews a lease or a share whose token another process handed on, and reports its fence.
--
-- KEYS: lease, meta. ARGV: token, ttl in ms, retention in ms
-- Replies: {1, fence} renewed; {0} gone; {-1} taken; {-3} there is no higher fence
local key, meta_key, token, ttl, retention = KEYS[1], KEYS[2], ARGV[1], ARGV[2], ARGV[3]
-- import server_time, repeat_grant
local value = must('GET', key)
if not value then return {0} end
local grant = repeat_grant(value, {token = token, ttl = ttl, floor = '0', who = ''}, retention, server_time())
if grant then return {1, string.match(grant, '^%d+')} end
return {value == token and 0 or -1}
