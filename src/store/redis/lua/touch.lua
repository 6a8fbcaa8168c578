-- Writes the expiry of a lease again, unchanged: WAIT counts only what its own connection has written.
--
-- KEYS: lease. ARGV: token
-- Replies: ms left; -1 it never expires; -2 it is not the caller's
local key = KEYS[1]
if redis.call('GET', key) ~= ARGV[1] then return -2 end
local left = redis.call('PTTL', key)
if left > 0 then redis.call('PEXPIRE', key, left) end
if left < 0 then redis.call('SET', key, ARGV[1]) end
return left
