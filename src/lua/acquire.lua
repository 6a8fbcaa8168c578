-- Takes a lease that nobody holds or waits for, and issues its fencing token.
--
-- Redis runs one script at a time, so no other client can act between the first line and the last. A command that
-- fails ends the script. The lease's key is written last, so after an error nothing has been granted.
-- Each reply repeats request_id, which proves to the client that it answers this request and no other.
local key = KEYS[1]        -- exists while the lease is held, and contains the holder's random token
local meta_key = KEYS[2]   -- describes the last grant, and outlives it: "v1 FENCE TOKEN TIME HOLDER"
local queue_key = KEYS[3]  -- exists while clients wait for the lease
local token, ttl_ms, holder_name, fence_floor, not_after_us, meta_ttl_ms, request_id = unpack(ARGV)

local MAX_TOKEN_SIZE = 256  -- a longer value is somebody's data, which the reply must not carry in full
local FENCES_PER_SECOND = 2^20
local MAX_FENCE = 2^53 - 2  -- Lua counts exactly only up to 2^53

if redis.call('EXISTS', key, queue_key) > 0 then
  local owner = redis.call('GET', key)
  if not owner then return {'waiters', request_id} end  -- they come first, and queue/acquire.lua serves them
  local remaining_ms = redis.call('PTTL', key)
  local meta = redis.call('GET', meta_key) or ''
  return {'held', remaining_ms, string.sub(owner, 1, MAX_TOKEN_SIZE + 1), meta, request_id}
end

-- The client stops waiting for the reply at not_after_us. Nobody would use or release a lease that is granted later.
local time = redis.call('TIME')
local seconds, micros = tonumber(time[1]), tonumber(time[2])
local now_us = seconds * 1000000 + micros
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end

-- The fence is above the last one, and above a floor that the caller may ask for. It is also at least the server's
-- clock, so fences go on growing after meta has expired, or after the server has lost its data.
local last_fence = tonumber(string.match(redis.call('GET', meta_key) or 'v1 0', '^v1 (%d+)'))
if not last_fence then return {'unknown_meta', request_id} end
local clock_fence = seconds * FENCES_PER_SECOND + micros
local fence = math.max(last_fence + 1, tonumber(fence_floor) + 1, clock_fence)
if fence > MAX_FENCE then return {'no_fence_left', request_id} end

-- If the fence is ahead of the clock, meta must also last until the clock has caught up.
if fence > clock_fence then
  meta_ttl_ms = string.format('%.0f', tonumber(meta_ttl_ms) + (fence - clock_fence) / FENCES_PER_SECOND * 1000)
end
local meta = string.format('v1 %.0f ', fence) .. token .. string.format(' %.0f ', now_us) .. holder_name
redis.call('SET', meta_key, meta, 'PX', meta_ttl_ms)

-- NX writes only if the key is missing. After the check above, it can fail only on a server that interleaves scripts.
if not redis.call('SET', key, token, 'NX', 'PX', ttl_ms) then return {'raced', request_id} end
return {'granted', fence, now_us, request_id}
