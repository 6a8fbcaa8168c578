-- Extends a lease, but only if the caller still holds it.
--
-- The key contains the holder's random token. Redis runs one script at a time, so the lease cannot pass to somebody
-- else between the comparison and PEXPIRE. A lease that has expired is never revived, and its fence stays the same.
-- Each reply repeats request_id, which proves to the client that it answers this request and no other.
local key = KEYS[1]
local token, ttl_ms, request_id = unpack(ARGV)

local owner = redis.call('GET', key)
if not owner then return {'gone', request_id} end
if owner ~= token then return {'taken', request_id} end

-- A renewal never shortens the lease, since the holder may count on the longer time that it was given before.
-- The expiry is written even then: a client that waits for replicas needs a write that they can confirm.
local remaining_ms = redis.call('PTTL', key)
if remaining_ms > tonumber(ttl_ms) then ttl_ms = remaining_ms end
redis.call('PEXPIRE', key, ttl_ms)
return {'renewed', request_id}
