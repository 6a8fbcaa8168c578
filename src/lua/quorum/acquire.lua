-- Grants a lease at one server of a quorum, or says who holds it there. A quorum has no queue.
--
-- `proposed_us` is the client's estimate of the time, the same for all servers, or 0 if it has none. The replies are:
--   granted, fence, now_us, fence_time_us   the quorum's final fence must not be older than fence_time_us, which is 0
--                                           if this server had granted the lease before
--   busy, STATE                             as in queue/acquire.lua
--   late, now_us                            the client has given up, so nothing was done
--   no_fence_left

-- include lib/lease.lua
-- include lib/meta.lua
-- include lib/bless.lua
-- include lib/extend.lua
-- include lib/busy.lua

local TOLERANCE_US = 10000  -- by how much the proposed time may differ from this server's clock
local LAG_US = 1000000  -- how far the fence stays behind this server's clock if the proposed time is of no use

local token, ttl_ms, holder_name, fence_floor, not_after_us, retention_ms, proposed_us, request_id = unpack(ARGV)
ttl_ms, retention_ms, proposed_us = tonumber(ttl_ms), tonumber(retention_ms), tonumber(proposed_us)

local owner = redis.call('GET', key)
if owner and owner ~= token then return {'busy', held_by(owner), request_id} end

local meta = parse_meta(redis.call('GET', meta_key), token)
local now_us = server_time_us()
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end
if meta.is_newer then return {'busy', not_granted_because('newer_format'), request_id} end
if meta.is_revoked then return {'busy', not_granted_because('revoked'), request_id} end

if owner == token then
  extend_key(ttl_ms)
  extend_meta(ttl_ms, retention_ms)
  if meta.granted_us then return {'granted', meta.fence, now_us, 0, request_id} end
end

-- Servers that make the fence from the proposed time all choose the same one, which saves a round trip. A fence from
-- this server's own clock would exceed the others wherever the request arrives late. If the estimate is wrong, the
-- fence stays behind this server's clock, and the client raises it to fence_time_us afterwards.
local fence_time_us = now_us
if math.abs(proposed_us - now_us) <= TOLERANCE_US then fence_time_us = proposed_us end
if proposed_us == 0 or proposed_us > now_us + TOLERANCE_US then proposed_us = now_us - LAG_US end
local fence = next_fence(meta.fence, tonumber(fence_floor), proposed_us)
if not fence then return {'no_fence_left', request_id} end

write_meta({fence = fence, token = token, granted_us = now_us, holder_name = holder_name}, ttl_ms, retention_ms, now_us)
if not owner and not redis.call('SET', key, token, 'NX', 'PX', digits(ttl_ms)) then
  return {'busy', not_granted_because('raced'), request_id}
end
bless_key()
return {'granted', fence, now_us, fence_time_us, request_id}
