-- Deletes a lease, but only if the caller still holds it.
--
-- A holder that was paused may release its lease after it has expired and passed to somebody else. The comparison
-- keeps it from deleting that lease. Redis runs one script at a time, so nothing can happen between it and DEL.
local key = KEYS[1]        -- exists while the lease is held, and contains the holder's random owner token
local meta_key = KEYS[2]   -- stores the last fence (fencing token), which the next one must exceed
local queue_key = KEYS[3]  -- exists while clients wait for the lease
-- Each reply repeats request_id, so that the client would notice if a proxy gave it the reply to another request.
local owner_token, meta_expiry_ms, request_id = unpack(ARGV)

local stored_token = redis.call('GET', key)
if not stored_token then return {'gone', request_id} end
if stored_token ~= owner_token then return {'taken', request_id} end

-- If somebody waits, nothing changes here. The client then sends queue/release.lua, which hands the lease over.
if redis.call('EXISTS', queue_key) == 1 then return {'waiters', request_id} end

redis.call('DEL', key)

-- Meta was given time for the whole ttl, and can expire sooner now. A fence is a reading of this server's clock, so the
-- client computes the Unix time meta_expiry_ms as: its fence + the time held + a retention, of 10 minutes by default.
-- By then the clock alone gives a higher fence. A caller that took the lease with a plain SET NX has no fence, and
-- sends 'keep'. The lease is released already, so pcall keeps an ACL that forbids PEXPIREAT from making this an error.
if meta_expiry_ms ~= 'keep' then redis.pcall('PEXPIREAT', meta_key, meta_expiry_ms) end
return {'released', request_id}
