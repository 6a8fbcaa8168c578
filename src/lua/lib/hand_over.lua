-- import server_time, expire_meta, totals, admit

-- Admits waiters in place of the token, and deletes the key if nobody holds it then. `shares`: the lease with the holders
-- that stay; nil if it was exclusive. Returns 1, or 2 if a waiter could not be notified.
local function hand_over(token, retention, shares)
  local lease = shares
  if not shares then
    -- Without the time nobody is admitted, but the key is freed.
    local ok, now, now_text = pcall(server_time)
    lease = make_lease('string', retention, ok and now, now_text)
  end
  local notify_failed = lease.now and admit(lease, token, false)
  if lease.holders == 0 then
    if lease.type then must('DEL', key) end
    expire_meta(not shares and token or nil, 0, retention)
  elseif lease.at_limit == 0 then
    -- The lowest limit ends with the next sweep, which a waiter's request must start.
    -- import hint_waiters
    hint_waiters()
  end
  return notify_failed and 2 or 1
end
