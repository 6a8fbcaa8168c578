-- Renews a lease whose token came from another process, and tells its fence. A lease with a min_hold is renewed by this
-- script too, since its key remains after the release, and only meta says that its token is revoked.
--
-- The replies are "adopted, fence", gone, taken and no_fence_left.

-- include lib/lease.lua
-- include lib/meta.lua
-- include lib/extend.lua

local token, ttl_ms, retention_ms, request_id = unpack(ARGV)

local owner = redis.call('GET', key)
if not owner then return {'gone', request_id} end
if owner ~= token then return {'taken', request_id} end

local request = {token = token, ttl_ms = tonumber(ttl_ms), fence_floor = 0, holder_name = ''}
local fence, reason = repeat_exclusive_grant(request, tonumber(retention_ms), server_time_us())
if reason == 'revoked' then return {'gone', request_id} end
if not fence then return {'no_fence_left', request_id} end
return {'adopted', fence, request_id}
