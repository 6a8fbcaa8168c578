-- Closing a name whose last grant the server has lost, as in a restart without data or a failover.
--
-- The holder of that grant works on until a renewal tells it of the loss. Only a waiter can know that there is such a
-- holder, because it has seen a fence that the server no longer has. The lock delay looks like any other holder, so it
-- also keeps out callers that have not been waiting, and those of older versions.

local LOCK_DELAY_MS = 5000
local LOCK_DELAY_HOLDER = 'redlease-lock-delay'

-- Keeps the name busy for the lock delay if the server has forgotten `seen_fence`. `lease` is a result of read_lease,
-- with its totals unless it has an owner. The reply tells the waiter a new fence, so it does this once for each loss.
local function apply_lock_delay(lease, seen_fence, waiter_token, retention_ms, now_us)
  local meta = parse_meta(redis.pcall('GET', meta_key), lease.owner)
  local last_fence = lease.totals and lease.totals.fence or meta.fence
  if last_fence >= seen_fence or meta.is_newer then return end

  if lease.owner then
    -- An older snapshot has brought back an earlier lease. It is not replaced, because it could also be a newcomer's,
    -- with a fence from a clock that is behind. The key of another library or of a lease without a fence is left alone.
    local remaining_ms = meta.granted_us and redis.call('PTTL', key)
    if remaining_ms and remaining_ms >= 0 then extend_key(LOCK_DELAY_MS) end
    return
  end

  local token = string.rep('0', 16) .. '.' .. string.sub(redis.sha1hex(waiter_token .. digits(now_us)), 1, 32)
  -- The other shares may still be held, so they stay. Nothing fits beside one more, whose limit is 1.
  if lease.totals.holders > 0 then token = token .. '+1/1' end
  local request = {token = token, ttl_ms = LOCK_DELAY_MS, fence_floor = seen_fence, holder_name = LOCK_DELAY_HOLDER}
  grant_request(lease, request, retention_ms, now_us)
  -- An exclusive lease that counts as released has no leader.
  if lease.owner then revoke_token(token, retention_ms) end
end
