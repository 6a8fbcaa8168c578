-- Grants a share of a name that nobody waits for: permits of a semaphore, or a reader's place.
--
-- The replies are those of shares/acquire.lua, and "contended" for each case that is that script's job.

-- include lib/lease.lua
-- include lib/meta.lua
-- include lib/bless.lua
-- include lib/busy.lua
-- include lib/shares.lua
-- include lib/totals.lua
-- include lib/grant_share.lua

local token, ttl_ms, holder_name, fence_floor, not_after_us, retention_ms, request_id = unpack(ARGV)

local now_us = server_time_us()
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end

local lease = read_lease(token)
if lease.owner then return {'busy', held_by(lease.owner), request_id} end
if lease.own_share or lease.type == 'data' then return {'contended', request_id} end
open_totals(lease, token, now_us)

-- Waiters come first. But if all permits are taken, none of them can be admitted either.
local totals = lease.totals
if totals.permits < totals.limit and redis.call('EXISTS', queue_key) == 1 then return {'contended', request_id} end
if not fits(totals, token) then return {'busy', shared_by(totals, '', now_us), request_id} end

local request = {
  token = token, ttl_ms = tonumber(ttl_ms), fence_floor = tonumber(fence_floor), holder_name = holder_name,
}
local fence, slot = grant_share(lease, request, tonumber(retention_ms), now_us)
if not fence then return {'contended', request_id} end
if not slot then return {'granted', fence, now_us, request_id} end
return {'granted', fence, now_us, slot, request_id}
