-- Writes a lease again without changing it, because WAIT counts only what its own connection has written.
--
-- The replies are "touched, remaining_ms", which is -1 if the key never expires, and not_held.
local key = KEYS[1]
local token, request_id = unpack(ARGV)

-- GET fails if the key is a hash of shares, and then the lease is not the caller's either.
if redis.pcall('GET', key) ~= token then return {'not_held', request_id} end

local remaining_ms = redis.call('PTTL', key)
if remaining_ms > 0 then redis.call('PEXPIRE', key, string.format('%.0f', remaining_ms)) end
if remaining_ms < 0 then redis.call('SET', key, token) end
return {'touched', remaining_ms, request_id}
