-- Extends a lease, but only if the caller still holds it.
--
-- Redis runs one script at a time, so the lease cannot pass to somebody else between the comparison and PEXPIRE. A
-- lease that has expired is never revived, and a renewal keeps its fence (fencing token). The helper key that stores
-- that fence needs extending only every few minutes, which the client does with common/keep_meta.lua.
local key = KEYS[1]  -- exists while the lease is held, and contains the holder's random owner token
-- Each reply repeats request_id, so that the client would notice if a proxy gave it the reply to another request.
local owner_token, ttl_ms, request_id = unpack(ARGV)

local stored_token = redis.call('GET', key)
if not stored_token then return {'gone', request_id} end
if stored_token ~= owner_token then return {'taken', request_id} end

-- A renewal never shortens the lease, since the holder may rely on the longer time that it was given before.
-- The expiry is written even if it is unchanged, because a client that uses WAIT needs a write for replicas to confirm.
local remaining_ms = redis.call('PTTL', key)
if remaining_ms > tonumber(ttl_ms) then ttl_ms = remaining_ms end
redis.call('PEXPIRE', key, ttl_ms)
return {'renewed', request_id}
