-- import server_time, expire_meta, admit

-- Ends the token's hold, and admits waiters in its place. `shares`: the lease with the holders that stay; nil if it was
-- exclusive. Returns 1, or 2 if a waiter could not be notified.
local function hand_over(token, retention, shares)
  local lease = shares
  if not shares then
    -- Without the time nobody is admitted, but the key is freed.
    local ok, now, now_text = pcall(server_time)
    lease = {holders = {}, exists = true, retention = retention, now = ok and now, now_text = now_text}
  end
  local admitted = lease.now and admit(lease, token, false)
  if admitted and admitted.granted then return admitted.notify_failed and 2 or 1 end
  -- import shrink_key
  shrink_key(lease)
  if #lease.holders == 0 then expire_meta(not shares and token or nil, 0, retention) end
  return 1
end
