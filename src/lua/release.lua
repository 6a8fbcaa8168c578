-- Releases a lease or a share, and admits the next waiters. A waiter leaves the queue.
--
-- KEYS: lease, meta, queue, seen
-- ARGV: token, retention in ms
--   of a waiter also: its entry in the queue (else "")
--   with min_hold also: that in ms. 0: release at once, unless it was released with a min_hold before. Shares ignore it
-- Replies: 1 released; 2 released, and a waiter could not be notified; 3 released before, and stands only for its
--   min_hold; 0 gone; -1 taken
local keys, args = KEYS, ARGV
local key, meta_key, queue_key, seen_key = keys[1], keys[2], keys[3], keys[4]
local token, retention, entry, min_hold = args[1], args[2], args[3], args[4]
local value = call('GET', key)

-- The common case: a brief exclusive lease that nobody waits for. While a key has the token that meta was written for,
-- meta has just under 12 hours left only if the clock has reached its fence. Meta may be older than a token of another
-- length than ours, or than one that was adopted and never renewed; that comes with a min_hold.
if value == token and #token == 49 and not entry and call('ZCARD', queue_key) == 0 then
  local meta_life = call('PTTL', meta_key)
  if type(meta_life) == 'number' and meta_life > 43100000 and meta_life <= 43200000 then
    must('DEL', key)
    call('PEXPIRE', meta_key, retention)
    return 1
  end
end

-- import hand_over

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

local reply = -1
if value == token then
  reply = release_exclusive()
elseif not value then
  reply = 0
  expire_meta(token, 0, retention)
elseif type(value) == 'string' then
  -- import read_lease
  local lease = read_lease(value, retention)
  local index = lease and index_of(lease.holders, 'token', token)
  if index then
    table.remove(lease.holders, index)
    reply = hand_over(token, retention, lease)
  elseif lease then
    -- Those behind a waiter that leaves may fit.
    admit(lease, token, false)
  end
end
if entry and entry ~= '' then
  -- import leave_queue
  leave_queue(token, entry)
end
-- A refused GET is reported only now, so that the waiter has left.
if type(value) == 'table' then must('GET', key) end
return reply
