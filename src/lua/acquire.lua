-- Grants a lease or a share, or says who holds the name. A waiter takes its position in the queue, or leaves it.
--
-- KEYS: lease, meta, queue, seen
-- ARGV: token, ttl in ms, not-after in server microseconds (0: none), fence floor, "host:pid label", retention in ms
--   of a waiter also: how ("q": queue, "p": the same, and probe PUBLISH, "l": leave), its entry in the queue,
--   its arrival in server microseconds (0: now), the entry's lifetime in ms, its channel ID ("-": none)
-- Replies: "fence[/slot] now"            granted, now or earlier. A text: an array costs the server 2 µs more
--   {0, remaining ms, holder[, usage]}   busy. Holder: see parse_meta; "" if it is none of ours. Usage: see explain_busy
--   {0, remaining ms, holder, now, waiters ahead, arrival, subscription_state[, usage]}   busy, and queued
--   {-1, now} too late, and nothing was done; {-3} there is no higher fence
local keys, args = KEYS, ARGV
local key, meta_key, queue_key, seen_key = keys[1], keys[2], keys[3], keys[4]
local token, ttl, not_after, floor, who, retention = args[1], args[2], args[3], args[4], args[5], args[6]
-- import server_time, next_fence, write_meta
local value = must('GET', key)
local now, now_text = server_time()
if not_after ~= '0' and now > not_after + 0 then return {-1, now_text} end

-- The common case: the name is free, the token is too short to have a share, and nobody waits.
if not value and #token <= 49 and call('ZCARD', queue_key) == 0 then
  local fence, lead = next_fence(must('GET', meta_key), floor, now)
  write_meta(fence, lead, token, now_text, who, ttl, retention)
  if must('SET', key, token, 'NX', 'PX', ttl) then return fence .. ' ' .. now_text end
end

-- import parse_meta, parse_shares, leave_queue, queue_life
local request = {token = token, ttl = ttl, floor = floor, who = who,
  how = args[7], entry = args[8], arrival = args[9], lifetime = args[10], channel_id = args[11]}
if value and string.find(value, token, 1, true) then
  -- import repeat_grant
  local grant = repeat_grant(value, request, retention, now, now_text)
  if grant then return grant .. ' ' .. now_text end
  if value == token then return {0, 0, ''} end
end

local holders = not value and {} or parse_shares(value, now)
local grant, remaining, holder, usage
if holders then
  -- import request_turn
  local lease = {holders = holders, exists = value ~= false, retention = retention, now = now, now_text = now_text}
  grant, remaining, holder, usage = request_turn(lease, request)
  if grant then return grant .. ' ' .. now_text end
else
  remaining, holder = must('PTTL', key), parse_meta(call('GET', meta_key), value).who or ''
  if request.how == 'l' then leave_queue(token, request.entry) end
end
if not request.how or request.how == 'l' then return {0, remaining, holder, usage} end
-- import join_queue
local ahead, arrival = join_queue(request, retention, now, now_text)
return {0, remaining, holder, now_text, ahead, arrival, subscription_state(request), usage}
