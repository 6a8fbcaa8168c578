-- Releases an exclusive lease, and hands it to the first waiter that is alive.
--
-- `entry` is a queue entry of this token to remove, or empty. `min_hold_ms` is how long after its grant the key must
-- remain, or 'none'. A min_hold of 0 differs from 'none': it respects the min_hold of an earlier release.
-- The argument before the request's ID is 'brief' or empty: see is_recent_grant.
-- The replies are:
--   released
--   released_unannounced   released, but the next waiter could not be notified
--   released_before        the key remains only for its min_hold
--   gone, taken            the caller does not hold the lease
--   not_exclusive          this is a case for shares/release.lua, and the lease is unchanged

local token, retention_ms, entry, min_hold_ms = unpack(ARGV)
local request_id = ARGV[#ARGV]

-- include lib/lease.lua
-- include lib/meta.lua
-- include lib/bless.lua
-- include lib/ending.lua
-- include lib/notify.lua
-- include lib/queue.lua
-- include lib/hand_over.lua

retention_ms = tonumber(retention_ms)

local function release()
  local owner = redis.pcall('GET', key)
  if is_error(owner) then return 'not_exclusive' end
  if not owner then return 'gone' end
  if owner ~= token then return 'taken' end

  -- Other libraries look only at the key, so it remains until the min_hold is over. Its token is revoked meanwhile.
  if min_hold_ms ~= 'none' then
    local meta = parse_meta(redis.pcall('GET', meta_key), token)
    if meta.is_revoked then return 'released_before' end
    local ends_in_ms = keep_for_min_hold(meta.granted_us, tonumber(min_hold_ms))
    if ends_in_ms then
      if meta.granted_us then revoke_token(token, retention_ms) end
      expire_meta(token, ends_in_ms, retention_ms)
      return wake_first_waiters() and 'released' or 'released_unannounced'
    end
  end

  -- A user who may not read the time cannot serve a waiter, but still frees the key.
  local has_time, now_us = pcall(server_time_us)
  local function is_waiting(waiter)
    return waiter.token ~= token and is_alive(waiter, now_us)
  end
  local first = has_time and first_waiter(is_waiting)
  if first then
    if first.is_newer or is_share_token(first.token) then return 'not_exclusive' end
    local outcome = hand_over_exclusive(first, 'XX', retention_ms, now_us, ARGV[#ARGV - 1] == 'brief')
    if outcome == 'notified' then return 'released' end
    if outcome == 'not_notified' then return 'released_unannounced' end
  end

  redis.call('DEL', key)
  expire_meta(token, 0, retention_ms)
  return 'released'
end

local outcome = release()
if entry ~= '' then leave_queue(token, entry) end
return {outcome, request_id}
