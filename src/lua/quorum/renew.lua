-- Extends a lease at one server of a quorum. If that server lacks the lease, it is restored there with its fence.
--
-- It is not restored if the server has granted it to another client since. That client may have got no majority, so the
-- reply names the fence of that grant. Once a majority has confirmed the lease, the caller asks again with that fence.
--
-- `fence` is 0 if the lease must not be restored. `held_ms` is the time since the grant. `min_hold` is 'min_hold' if
-- the key may remain after a release, and 'none' otherwise. The replies are:
--   renewed, restored, gone, taken
--   late, now_us                    gone, and not_after_us has passed, or is 0 to forbid restoring it
--   granted_since, now_us, fence    gone, and granted to another client since

-- include lib/lease.lua
-- include lib/meta.lua
-- include lib/bless.lua
-- include lib/extend.lua

local token, ttl_ms, holder_name, fence, not_after_us, retention_ms, held_ms, min_hold, request_id = unpack(ARGV)
ttl_ms, fence, retention_ms = tonumber(ttl_ms), tonumber(fence), tonumber(retention_ms)

local owner = redis.call('GET', key)
if owner == token then
  local is_revoked = min_hold ~= 'none' and parse_meta(redis.call('GET', meta_key), token).is_revoked
  if is_revoked then return {'gone', request_id} end
  extend_key(ttl_ms)
  extend_meta(ttl_ms, retention_ms)
  return {'renewed', request_id}
end
if owner then return {'taken', request_id} end
if fence == 0 then return {'gone', request_id} end

local meta = parse_meta(redis.call('GET', meta_key), token)
if meta.is_revoked then return {'gone', request_id} end
local now_us = server_time_us()
if meta.fence > fence then return {'granted_since', now_us, meta.fence, request_id} end
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end

-- A min_hold counts from the original grant, not from now.
local grant = {fence = fence, token = token, granted_us = now_us - tonumber(held_ms) * 1000, holder_name = holder_name}
write_meta(grant, ttl_ms, retention_ms, now_us)
if not redis.call('SET', key, token, 'NX', 'PX', digits(ttl_ms)) then return {'taken', request_id} end
bless_key()
return {'restored', request_id}
