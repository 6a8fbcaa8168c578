-- Releases a lease or a share, and admits the next waiters. A waiter leaves the queue.
--
-- KEYS: lease, meta, queue, seen
-- ARGV: token, retention in ms, the server's millisecond at which meta may expire ("": unknown)
--   of a lease that was taken without a fence only: token, and the retention if it matters to write_meta
--   of a waiter also: its entry in the queue (else "")
--   with min_hold also: that in ms. 0: release at once, unless it was released with a min_hold before. Shares ignore it
-- Replies: 1 released; 2 released, and a waiter could not be notified; 3 released before, and stands only for its
--   min_hold; 0 gone; -1 taken
local key, queue_key, token = keys[1], keys[3], args[1]

-- The common case: the caller holds an exclusive lease, and nobody waits. ARGV still ends with the request's ID.
local meta_expiry = args[4] and args[3]
if meta_expiry ~= '' and call('GET', key) == token and call('ZCARD', queue_key) == 0 and call('DEL', key) == 1 then
  if meta_expiry then call('PEXPIREAT', keys[2], meta_expiry) end
  return request_id
end
-- frame
local meta_key, seen_key, retention, entry, min_hold = keys[2], keys[4], args[2] or '0', args[4], args[5]
-- import server_time, read_key, open_lease
local is_read, value, totals, share = pcall(read_key, token, string.find(token, '+', 1, true))
local lease, was_held
if totals then lease, was_held = open_lease(totals, token, share, retention, server_time()) end
if was_held and lease.holders > 0 and not entry and call('ZCARD', queue_key) == 0 then return 1 end

-- import hand_over, loss_of

local function release_exclusive()
  if not min_hold then return hand_over(token, retention) end
  -- import keep_for_min_hold, spend_token, hint_waiters
  local last = parse_meta(call('GET', meta_key), token)
  if last.spent then return 3 end
  local ends_in = min_hold ~= '0' and keep_for_min_hold(last.since, min_hold)
  if not ends_in then return hand_over(token, retention) end
  if last.since then spend_token(token, retention) end
  expire_meta(token, ends_in, retention)
  return hint_waiters() and 1 or 2
end

local reply = loss_of(token, value, totals)
if value == token then
  reply = release_exclusive()
elseif lease then
  -- Even if the token held nothing, those behind a waiter that leaves may fit.
  local handed_over = hand_over(token, retention, lease)
  reply = was_held and handed_over or lease.holders > 0 and reply or 0
elseif not value then
  expire_meta(token, 0, retention)
end
if entry and entry ~= '' then
  -- import leave_queue
  leave_queue(token, entry)
end
-- A refusal is reported only now, so that the waiter has left.
if not is_read then error(value, 0) end
return reply
