-- Passing a name on after a holder of any kind has left it.

-- Admits the waiters that fit now, and deletes the key if nobody holds the name then. `token` is that of the holder
-- that has left, if it was only one. Returns 'released', or 'released_unannounced' if a waiter was not notified.
local function pass_on(lease, token, retention_ms, now_us)
  -- After an exclusive lease, meta is shortened only if it describes that lease. After shares it describes one of them.
  local expected_in_meta = lease.owner
  local admission = admit_waiters(lease, {token = token, is_asking = false}, retention_ms, now_us)
  if lease.totals.holders == 0 then
    if lease.type == 'string' then redis.call('DEL', key) end
    -- The share has been released already, so a refusal to delete the empty hash must not become an error.
    if lease.type == 'shares' then redis.pcall('DEL', key) end
    expire_meta(expected_in_meta, 0, retention_ms)
  elseif lease.totals.at_limit == 0 then
    -- The lowest limit ends with the next sweep, which a waiter's request must start.
    wake_first_waiters()
  end
  return admission.notify_failed and 'released_unannounced' or 'released'
end
