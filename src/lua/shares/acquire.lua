-- Asks for a share in the order of the queue: permits of a semaphore, or a reader's place. An exclusive request comes
-- here too if the name has shares, if the first waiter wants one, or if the server has lost a grant.
--
-- The arguments and replies are those of queue/acquire.lua. A reply "granted" may have a slot behind now_us. A share
-- that was granted before has the reply "granted_before, FENCE[/SLOT], now_us".

-- include lib/lease.lua
-- include lib/meta.lua
-- include lib/bless.lua
-- include lib/extend.lua
-- include lib/busy.lua
-- include lib/notify.lua
-- include lib/queue.lua
-- include lib/join.lua
-- include lib/hand_over.lua
-- include lib/shares.lua
-- include lib/extend_share.lua
-- include lib/totals.lua
-- include lib/grant_share.lua
-- include lib/admit.lua
-- include lib/ending.lua
-- include lib/lock_delay.lua

local NEWER_WAITER_MS = 1000  -- the time in which a waiter of a later version is expected to take its turn

local token, ttl_ms, holder_name, fence_floor, not_after_us, retention_ms,
  action, entry, arrival_us, lifetime_ms, channel_id, seen_fence, request_id = unpack(ARGV)
local request = {
  token = token, ttl_ms = tonumber(ttl_ms), fence_floor = tonumber(fence_floor), holder_name = holder_name,
}
retention_ms, arrival_us = tonumber(retention_ms), tonumber(arrival_us)

local now_us = server_time_us()
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end

local lease = read_lease(token)
if lease.type == 'data' then redis.call('GET', key) end  -- this ends the script with the error WRONGTYPE

-- The token may hold the name already: the reply to an earlier request was lost, or a release has admitted this waiter.
local own_grant = extend_share(lease, token, request.ttl_ms, now_us)
if own_grant or lease.owner == token then bless_key() end  -- The client that has admitted it may have been unable to.
if own_grant then
  extend_meta(request.ttl_ms, retention_ms)
  return {'granted_before', own_grant, now_us, request_id}
end
if lease.owner == token then
  local fence, reason = repeat_exclusive_grant(request, retention_ms, now_us)
  if fence then return {'granted', fence, now_us, request_id} end
  if reason == 'no_fence_left' then return {'no_fence_left', request_id} end
  return {'busy', {'free'}, request_id}  -- a released token must not join the queue
end

if not lease.owner then open_totals(lease, token, now_us) end
if seen_fence ~= '0' then apply_lock_delay(lease, tonumber(seen_fence), token, retention_ms, now_us) end

local head, reason
if not lease.owner then
  local admission = admit_waiters(lease, {token = token, is_asking = true}, retention_ms, now_us)
  head = admission.head

  -- A waiter whose entry was lost is still ahead of those that arrived after it.
  local is_next = admission.is_open or (head and arrival_us > 0 and arrival_us < head.arrival_us)
  if is_next and fits(lease.totals, token) then
    local may_have_entry = head or arrival_us > 0
    if may_have_entry and action ~= 'try' then leave_queue(token, entry) end
    local fence, slot_or_reason = grant_request(lease, request, retention_ms, now_us)
    if fence then
      if head then admit_waiters(lease, {token = token, is_asking = false}, retention_ms, now_us) end
      if not slot_or_reason then return {'granted', fence, now_us, request_id} end
      return {'granted', fence, now_us, slot_or_reason, request_id}
    end
    reason = slot_or_reason
    if reason == 'no_fence_left' then return {'no_fence_left', request_id} end
  end
end

if action == 'leave' then
  leave_queue(token, entry)
  -- This waiter may have held up others behind it.
  if head then admit_waiters(lease, {token = token, is_asking = false}, retention_ms, now_us) end
end

local function busy_state()
  if lease.owner then return held_by(lease.owner) end
  local totals = lease.totals
  if totals.holders == 0 and head and head.is_newer then return {'newer_format', NEWER_WAITER_MS} end
  if totals.holders == 0 or reason then return not_granted_because(reason) end
  return shared_by(totals, head and head.token or '', now_us)
end

local state = busy_state()
if action == 'try' or action == 'leave' then return {'busy', state, request_id} end

local waiter = {
  token = token, entry = entry, channel_id = channel_id, arrival_us = arrival_us, lifetime_ms = tonumber(lifetime_ms),
}
local arrived_us, ahead = join_queue(waiter, retention_ms, now_us)
return {'queued', state, now_us, arrived_us, ahead, subscription_state(channel_id, action), request_id}
