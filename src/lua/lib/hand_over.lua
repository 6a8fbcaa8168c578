-- Granting an exclusive lease, and handing a lease of any kind to the first waiter.

-- Grants an exclusive lease. `condition` is 'NX' if the key is missing, and 'XX' if the lease replaces its last holder.
-- The key is written last, so nothing has been granted if a command fails. Returns the fence, or else nil and the
-- reason: 'no_fence_left', 'newer_format', or 'raced' on a server that interleaves scripts.
local function grant_exclusive(request, condition, retention_ms, now_us, last_fence)
  local fence, reason = issue_fence(request, request.ttl_ms, retention_ms, now_us, last_fence)
  if not fence then return nil, reason end
  if not redis.call('SET', key, request.token, condition, 'PX', digits(request.ttl_ms)) then return nil, 'raced' end
  bless_key()
  return fence
end

-- Returns whether the grant with this fence was made in the last 100 ms. Grants in quick succession put the fence a
-- little ahead of the clock. If a fence_floor has put it far ahead, it does not tell its age.
--
-- A holder that had to claim its grant got it a round trip later than the fence says. If that counted, each claim could
-- make the next one necessary. So `is_brief` tells that the holder counts less than 100 ms from its claim. That allows
-- only for one such round trip, since its release may have been long on the way.
local function is_recent_grant(fence, now_us, is_brief)
  return math.abs(clock_fence(now_us) - fence) < FENCES_PER_SECOND / (is_brief and 5 or 10)
end

-- Returns the last fence for a hand-over, or nil if meta has a later format. Any other content is going to be replaced.
local function read_last_fence()
  local meta = parse_meta(redis.pcall('GET', meta_key))
  if not meta.is_newer then return meta.fence end
end

-- Takes the first waiter out of the queue, grants it the lease, and tells it so.
--
-- The waiter may be frozen, and nobody could then work until its ttl is over. So the lease is only reserved for a
-- moment, and the waiter claims its ttl with a request. That round trip would slow down a lease which changes hands
-- quickly, so with `is_quick` the waiter gets its ttl at once.
--
-- grant(waiter) writes the grant, and returns its fence and perhaps a slot. set_ttl(waiter, ttl_ms) changes the ttl of
-- that grant afterwards. The result is 'notified' or 'not_notified', or nil if the waiter could not be served and has
-- kept its place. No refusal ends the script here, because the caller's own release or acquire must go on.
local function hand_over(waiter, is_quick, grant, set_ttl, retention_ms, now_us)
  local CLAIM_MS = 1500
  if not pop_entry() then return nil end

  -- A waiter that cannot be told has to find its grant by polling. The lease is reserved for it for half its lifetime,
  -- which is more than the time between two of its requests. It gets its full ttl when it asks.
  local reservation_ms = math.floor(waiter.lifetime_ms / 2)
  if not waiter.is_subscribed then
    waiter.ttl_ms = reservation_ms
  elseif not is_quick then
    waiter.ttl_ms = math.min(waiter.ttl_ms, CLAIM_MS)
  end

  local has_finished, fence, slot = pcall(grant, waiter)
  if not has_finished or not fence then
    redis.pcall('ZADD', queue_key, digits(waiter.arrival_us), waiter.entry)
    redis.pcall('PEXPIRE', queue_key, queue_ttl_ms(waiter.lifetime_ms, retention_ms))
    return nil
  end
  forget_heartbeat(waiter)

  if not waiter.channel_id then return 'notified' end  -- it polls anyway
  if not waiter.is_subscribed then
    publish(waiter.channel_id, 'ask')  -- the server does not tell whether it listens, so it is told to ask
    return 'not_notified'
  end
  local message = 'claim'
  if is_quick then
    local fence_and_slot = digits(fence)
    if slot then fence_and_slot = fence_and_slot .. '/' .. slot end
    local granted = fence_and_slot .. ' ' .. digits(now_us)
    -- Only somebody who knows the token can compute the proof, for this grant or for any other. The token comes last,
    -- because a SHA-1 can be extended to that of a longer text by somebody who does not know how the text begins.
    message = granted .. ' ' .. redis.sha1hex(granted .. ' ' .. key .. ' ' .. waiter.token)
  end
  if publish(waiter.channel_id, message) then return 'notified' end
  pcall(set_ttl, waiter, reservation_ms)
  return 'not_notified'
end

-- Hands an exclusive lease to the first waiter. `condition` is that of grant_exclusive, `is_brief` of is_recent_grant.
local function hand_over_exclusive(first, condition, retention_ms, now_us, is_brief)
  local last_fence = read_last_fence()
  if not last_fence then return nil end
  local function grant(waiter)
    return grant_exclusive(waiter, condition, retention_ms, now_us, last_fence)
  end
  local function set_ttl(_, ttl_ms)
    redis.call('PEXPIRE', key, digits(ttl_ms))
  end
  local is_quick = is_recent_grant(last_fence, now_us, is_brief)
  local outcome = hand_over(first, is_quick, grant, set_ttl, retention_ms, now_us)
  -- Nobody announces that a reservation has expired, so the next waiter must find out when that will be.
  if outcome == 'notified' and not is_quick then wake_first_waiters(1) end
  return outcome
end
