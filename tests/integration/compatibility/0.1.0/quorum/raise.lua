-- Raises the fence at one server of a quorum to the one that the client has chosen for all of them. It does so only
-- while the lease is still the caller's there, since two holders could otherwise get the same fence.
--
-- The replies are "stored, fence" with the fence that the server has now, gone and taken.

-- include lib/lease.lua
-- include lib/meta.lua

local token, fence, request_id = unpack(ARGV)
fence = tonumber(fence)

local owner = redis.call('GET', key)
if not owner then return {'gone', request_id} end
if owner ~= token then return {'taken', request_id} end

local meta = redis.call('GET', meta_key) or ''
local old_fence, rest = string.match(meta, '^v1 (%d+)(.*)$')
if not old_fence then return {'gone', request_id} end
old_fence = tonumber(old_fence)
if old_fence >= fence then return {'stored', old_fence, request_id} end

-- Meta must last longer, since the clock needs longer to reach the higher fence.
local remaining_ms = redis.call('PTTL', meta_key)
local catch_up_ms = math.ceil((fence - old_fence) / FENCES_PER_SECOND * 1000)
if remaining_ms >= 0 then redis.call('PEXPIRE', meta_key, digits(remaining_ms + catch_up_ms)) end
redis.call('SET', meta_key, 'v1 ' .. digits(fence) .. rest, 'KEEPTTL')
return {'stored', fence, request_id}
