-- Takes a lease that nobody holds or waits for, and issues its fence (fencing token).
--
-- Redis runs one script at a time, so nobody can take the lease between the check and the SET. There is thus one holder
-- for as long as the server keeps its data: docs/guarantees.md covers failovers and eviction. A command that fails ends
-- the script. The lease's key is written last, so after an error nothing has been granted.
local key = KEYS[1]        -- exists while the lease is held, and contains the holder's random owner token
local meta_key = KEYS[2]   -- the last grant, "v1 FENCE OWNER_TOKEN TIME HOLDER". meta_ttl_ms is longer than ttl_ms
local queue_key = KEYS[3]  -- exists while clients wait for the lease
-- Each reply repeats request_id, so that the client would notice if a proxy gave it the reply to another request.
local owner_token, ttl_ms, holder_name, fence_floor, not_after_us, meta_ttl_ms, request_id = unpack(ARGV)

local MAX_VALUE_IN_REPLY = 257  -- one byte more than a token can have. The key might hold an application's large value
local FENCES_PER_SECOND = 2^20  -- so a fence is the seconds in its high bits, and the microseconds in its low ones
local MAX_FENCE = 2^53 - 2      -- Lua counts exactly only below 2^53, and must still be able to add 1

-- If the lease is not simply free, nothing changes. For waiters, or if the client finds its own token because it has
-- lost an earlier reply, the client goes on with queue/acquire.lua.
if redis.call('EXISTS', key, queue_key) > 0 then
  local stored_token = redis.call('GET', key)
  if not stored_token then return {'waiters', request_id} end
  local remaining_ms = redis.call('PTTL', key)
  local meta = redis.call('GET', meta_key) or ''
  return {'held', remaining_ms, string.sub(stored_token, 1, MAX_VALUE_IN_REPLY), meta, request_id}
end

-- not_after_us is the client's timeout, converted to this server's clock. Nobody would use a lease granted after that.
local time = redis.call('TIME')
local seconds, micros = tonumber(time[1]), tonumber(time[2])
local now_us = seconds * 1000000 + micros
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end

-- The fence is above the last one, and above a floor that the caller may ask for. It is also at least the clock, and
-- meta expires only after the clock has passed its fence. So fences grow without meta too, unless the clock goes back.
local last_fence = tonumber(string.match(redis.call('GET', meta_key) or 'v1 0', '^v1 (%d+)'))
if not last_fence then return {'unknown_meta', request_id} end
local clock_fence = seconds * FENCES_PER_SECOND + micros
local fence = math.max(last_fence + 1, tonumber(fence_floor) + 1, clock_fence)
if fence > MAX_FENCE then return {'no_fence_left', request_id} end
if fence > clock_fence then  -- meta must also last for the time that the clock needs to catch up
  meta_ttl_ms = string.format('%.0f', tonumber(meta_ttl_ms) + (fence - clock_fence) / FENCES_PER_SECOND * 1000)
end
local meta = string.format('v1 %.0f ', fence) .. owner_token .. string.format(' %.0f ', now_us) .. holder_name
redis.call('SET', meta_key, meta, 'PX', meta_ttl_ms)

-- NX cannot fail on Redis or Valkey after the check above. It keeps a server without atomic scripts from overwriting.
if not redis.call('SET', key, owner_token, 'NX', 'PX', ttl_ms) then return {'raced', request_id} end

-- From Redis 8.12 on, a key can be protected from eviction. The permission is checked, since the server logs refusals.
if (redis.REDIS_VERSION_NUM or 0) >= 0x080c00 then
  local is_known, is_allowed = pcall(redis.acl_check_cmd, 'BLESS', 'SET', key, 'NO-EVICT')
  if is_known and is_allowed then
    redis.set_repl(redis.REPL_NONE)  -- a replica that does not know BLESS would drop the whole grant, yet confirm it
    redis.pcall('BLESS', 'SET', key, 'NO-EVICT')
    redis.set_repl(redis.REPL_ALL)
  end
end
return {'granted', fence, now_us, request_id}
