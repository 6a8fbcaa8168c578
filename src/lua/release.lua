-- Deletes a lease, but only if the caller still holds it.
--
-- A holder that was paused may release its lease after it has expired and passed to somebody else. The comparison
-- keeps it from deleting that lease. Redis runs one script at a time, so nothing can happen between it and DEL.
-- Each reply repeats request_id, which proves to the client that it answers this request and no other.
local key = KEYS[1]        -- exists while the lease is held, and contains the holder's random token
local meta_key = KEYS[2]   -- has the last fencing token, from which the next one counts on
local queue_key = KEYS[3]  -- exists while clients wait for the lease
local token, meta_expiry_ms, request_id = unpack(ARGV)

local owner = redis.call('GET', key)
if not owner then return {'gone', request_id} end
if owner ~= token then return {'taken', request_id} end

-- If somebody waits, nothing changes here. The client then sends queue/release.lua, which hands the lease over.
if redis.call('EXISTS', queue_key) == 1 then return {'waiters', request_id} end

redis.call('DEL', key)

-- Meta was made to outlast the whole ttl, and can go sooner now. The client has chosen a Unix time at which the
-- server's clock is well past the fence, so the next fence is higher even without meta. A lease without a fence sends
-- 'keep'. With pcall, a refusal of this command does not turn the release into an error.
if meta_expiry_ms ~= 'keep' then redis.pcall('PEXPIREAT', meta_key, meta_expiry_ms) end
return {'released', request_id}
