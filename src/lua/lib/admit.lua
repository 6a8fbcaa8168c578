-- Admitting requests and waiters of any kind to a name that is free or has shares.
--
-- A `lease` is a result of read_lease with its totals. Here a lease of type 'string' is one whose exclusive holder has
-- just left, or one that has just been granted: the totals tell which. A release may add `is_brief` for
-- is_recent_grant.

-- Grants a request of any kind that fits. Returns what grant_share or grant_exclusive returns.
local function grant_request(lease, request, retention_ms, now_us)
  if share_of(request.token) ~= 'exclusive' then return grant_share(lease, request, retention_ms, now_us) end
  local condition = lease.type == 'none' and 'NX' or 'XX'
  local fence, reason = grant_exclusive(request, condition, retention_ms, now_us, lease.totals.fence)
  if not fence then return nil, reason end
  lease.type, lease.owner = 'string', request.token
  count_holder(lease.totals, request.token, 0)
  return fence
end

-- Grants to the waiters at the head of the queue for as long as they fit. An entry of `caller.token` ends the search if
-- `caller.is_asking`, and is dropped otherwise. No refusal ends the script here. The result has:
--   is_open         nobody is ahead of the caller any more
--   head            the waiter at which the search has ended, if any
--   notify_failed   a waiter was granted its share, but could not be told
local function admit_waiters(lease, caller, retention_ms, now_us)
  local function is_waiting(waiter)
    if waiter.token == caller.token then return caller.is_asking end
    -- After a cluster's slot has moved, a waiter may have two entries, and must get only one share.
    if lease.type == 'shares' and redis.pcall('HGET', key, waiter.token) then return false end
    return is_alive(waiter, now_us)
  end
  local function grant(waiter)
    return grant_request(lease, waiter, retention_ms, now_us)
  end
  local function set_ttl(waiter, ttl_ms)
    if lease.type == 'string' then
      redis.call('PEXPIRE', key, digits(ttl_ms))
      return
    end
    local _, granted = parse_share(redis.call('HGET', key, waiter.token), now_us)
    rewrite_share(waiter.token, granted, ttl_ms, now_us)
    lease.totals.sweep_ms = math.min(lease.totals.sweep_ms, math.floor(now_us / 1000) + ttl_ms)
    redis.call('HSET', key, TOTALS_FIELD, format_totals(lease.totals))
  end

  local is_quick
  local function serve(waiter)
    -- This is decided once, since each grant here would be a recent one for the next.
    if is_quick == nil then
      lease.totals.fence = lease.totals.fence or read_last_fence()
      if not lease.totals.fence then return nil end
      -- Of several holders, the one that has just left counts. The others may have come much later.
      local own_fence = lease.own_share and tonumber(string.match(lease.own_share, ' (%d+)'))
      is_quick = is_recent_grant(own_fence or lease.totals.fence, now_us, lease.is_brief)
    end
    return hand_over(waiter, is_quick, grant, set_ttl, retention_ms, now_us)
  end

  local result = {}
  local has_granted = false
  while lease.totals.permits < lease.totals.limit do
    local waiter, gave_up = first_waiter(is_waiting)
    result.head = waiter
    if not waiter then
      -- If more waiters can be admitted than one request looks at, the request of the next one goes on from here.
      if gave_up and has_granted then wake_first_waiters() end
      result.is_open = not gave_up
      break
    end
    if waiter.is_newer then
      -- Only a later version's script knows what this waiter needs, so it keeps its turn and is told to ask.
      if waiter.channel_id then publish(waiter.channel_id, 'ask') end
      break
    end
    if not fits(lease.totals, waiter.token) then break end

    -- If a waiter cannot be served, the caller goes ahead, and its own attempt will report why.
    local outcome = waiter.token ~= caller.token and serve(waiter)
    if not outcome then
      result.is_open = true
      break
    end
    result.head = nil
    has_granted = true
    if outcome == 'not_notified' then result.notify_failed = true end
  end
  -- Nobody announces that a reservation has expired, so the next waiter must find out when that will be.
  if has_granted and not is_quick then wake_first_waiters(1) end
  return result
end
