-- Asks for an exclusive lease in the order of the queue. If it is busy, a waiter joins the queue or leaves it.
--
-- `action` says what happens if the lease is busy: 'try' (nothing), 'join', 'join_and_probe' or 'leave'.
-- `seen_fence` is the holder's fence that the waiter has seen last, or 0: see lib/lock_delay.lua.
-- The replies are:
--   granted, fence, now_us
--   busy, STATE                                              STATE is from held_by or not_granted_because
--   queued, STATE, now_us, arrival_us, ahead, subscription   see lib/join.lua
--   late, now_us                                             the client has given up, so nothing was done
--   no_fence_left
--   not_exclusive                                            this is a case for shares/acquire.lua

-- include lib/lease.lua
-- include lib/meta.lua
-- include lib/bless.lua
-- include lib/extend.lua
-- include lib/busy.lua
-- include lib/notify.lua
-- include lib/queue.lua
-- include lib/join.lua
-- include lib/hand_over.lua

local token, ttl_ms, holder_name, fence_floor, not_after_us, retention_ms,
  action, entry, arrival_us, lifetime_ms, channel_id, seen_fence, request_id = unpack(ARGV)
local request = {
  token = token, ttl_ms = tonumber(ttl_ms), fence_floor = tonumber(fence_floor), holder_name = holder_name,
}
retention_ms = tonumber(retention_ms)

local now_us = server_time_us()
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end

local owner = redis.pcall('GET', key)
if is_error(owner) then return {'not_exclusive', request_id} end
if seen_fence ~= '0' and parse_meta(redis.pcall('GET', meta_key)).fence < tonumber(seen_fence) then
  return {'not_exclusive', request_id}
end

local fence, reason
if owner == token then
  -- The reply to an earlier request was lost, or a release has handed the lease to this waiter.
  fence, reason = repeat_exclusive_grant(request, retention_ms, now_us)
  bless_key()  -- The client that has handed it over may have been unable to.
elseif not owner then
  -- The lease is free, but its last holder may have expired while others were waiting. The first of them gets it.
  local first, gave_up = first_waiter(function(waiter) return waiter.token == token or is_alive(waiter, now_us) end)
  if first and (first.is_newer or is_share_token(first.token)) then return {'not_exclusive', request_id} end
  if first and first.token ~= token and hand_over_exclusive(first, 'NX', retention_ms, now_us) then
    owner = first.token
  elseif not gave_up then
    -- Nobody is ahead of the caller. Or the first waiter could not be served, and this attempt will report why.
    if first and first.token == token then pop_entry() end
    local may_have_entry = first or arrival_us ~= '0'
    if may_have_entry and action ~= 'try' then leave_queue(token, entry) end
    fence, reason = grant_exclusive(request, 'NX', retention_ms, now_us)
  end
end
if fence then return {'granted', fence, now_us, request_id} end
if reason == 'no_fence_left' then return {'no_fence_left', request_id} end
if reason == 'revoked' then return {'busy', {'free'}, request_id} end  -- a released token must not join the queue

local state = owner and held_by(owner) or not_granted_because(reason)
if action == 'leave' then leave_queue(token, entry) end
if action == 'try' or action == 'leave' then return {'busy', state, request_id} end

local waiter = {
  token = token, entry = entry, channel_id = channel_id,
  arrival_us = tonumber(arrival_us), lifetime_ms = tonumber(lifetime_ms),
}
local arrived_us, ahead = join_queue(waiter, retention_ms, now_us)
return {'queued', state, now_us, arrived_us, ahead, subscription_state(channel_id, action), request_id}
