-- Deciding whether a request fits beside a name's shares, and granting a share.

-- The rule of admission: all holders are of one kind, and all their permits fit into the lowest of their limits.
local function fits(totals, token)
  if totals.holders == 0 then return true end
  local kind, permits, limit = share_of(token)
  return kind == totals.kind and totals.permits + permits <= math.min(limit, totals.limit)
end

-- Grants a share to a request that fits. Returns its fence, and its slot if it is a single permit of a semaphore.
-- Otherwise it returns nil and the reason of issue_fence.
local function grant_share(lease, request, retention_ms, now_us)
  local totals = lease.totals
  local key_ttl_ms = request.ttl_ms
  local min_meta_ttl_ms = 0
  if totals.holders > 0 then
    key_ttl_ms = covering_ttl_ms(request.ttl_ms)
    -- The other holders count on the time that meta has, which may come from a longer retention than this one.
    min_meta_ttl_ms = redis.call('PTTL', meta_key)
  end
  local fence, reason = issue_fence(request, key_ttl_ms, retention_ms, now_us, totals.fence, min_meta_ttl_ms)
  if not fence then return nil, reason end

  -- The expiry comes first, so that a user who may not set one writes no share that would stay for ever.
  redis.call('PEXPIRE', key, digits(key_ttl_ms))
  if lease.type == 'string' then
    redis.call('DEL', key)
    lease.type = 'none'
  end

  local kind, permits = share_of(request.token)
  local grant, slot = digits(fence), nil
  if kind == 'semaphore' and permits == 1 then
    slot = take_slot(totals)
    grant = string.format('%s/%d', grant, slot)
  end
  local share, details = format_share(request.ttl_ms, grant, now_us), digits(now_us) .. ' ' .. request.holder_name
  redis.call('HSET', key, request.token, share, grant, details)

  -- The totals change only now, because a hand-over goes on with them if the server has refused the share.
  totals.fence = fence
  count_holder(totals, request.token, math.floor(now_us / 1000) + request.ttl_ms)
  redis.call('HSET', key, TOTALS_FIELD, format_totals(totals))
  if lease.type == 'none' then redis.call('PEXPIRE', key, digits(key_ttl_ms)) end
  bless_key()
  lease.type = 'shares'
  return fence, slot
end

-- Returns the STATE for a busy reply if the name has shares. `first_token` is that of a waiter that is held up too, or
-- empty. The client works out from the shares when it will fit. Of many, it learns only when one may have expired.
local function shared_by(totals, first_token, now_us)
  local MAX_LISTED_SHARES = 15
  local shares = {}
  if totals.holders <= MAX_LISTED_SHARES then shares = list_shares(now_us) end
  local sweep_in_ms = math.max(0, ms_until_sweep(totals, now_us))
  return {'shared', totals.kind, totals.holders, totals.permits, totals.limit, sweep_in_ms, first_token, shares,
    totals.fence}
end
