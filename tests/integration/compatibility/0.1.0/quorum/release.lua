-- Releases a lease at one server of a quorum.
--
-- `order` is 'may_overtake' if an earlier request of this token may still be on its way, and 'in_order' otherwise.
-- `waiters` is 'announce' or 'silent'. `min_hold_ms` is as in queue/release.lua. The replies are:
--   released
--   released_to_waiters   released, and announced to clients that wait
--   released_before       the key remains only for its min_hold
--   gone, taken           the caller does not hold the lease here

-- include lib/lease.lua
-- include lib/meta.lua
-- include lib/ending.lua
-- include lib/announce.lua

local token, retention_ms, order, waiters, min_hold_ms, request_id = unpack(ARGV)
retention_ms, min_hold_ms = tonumber(retention_ms), tonumber(min_hold_ms)
local may_overtake = order == 'may_overtake'

local owner = redis.call('GET', key)
if owner and owner ~= token then return {'taken', request_id} end

local ends_in_ms
if owner and (min_hold_ms or may_overtake) then
  local meta = parse_meta(redis.pcall('GET', meta_key), token)
  if meta.is_revoked then return {'released_before', request_id} end
  if min_hold_ms then ends_in_ms = keep_for_min_hold(meta.granted_us, min_hold_ms) end
end

-- A request that this release has overtaken would take or restore the lease again, unless its token is revoked.
if may_overtake or ends_in_ms then revoke_token(token, retention_ms) end
expire_meta(token, ends_in_ms or 0, retention_ms)
if not owner then return {'gone', request_id} end
if ends_in_ms then return {'released', request_id} end

redis.call('DEL', key)
if waiters == 'announce' and announce_free() then return {'released_to_waiters', request_id} end
return {'released', request_id}
