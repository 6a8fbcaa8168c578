-- Takes a name from all its holders, or from one, and admits the next waiters.
--
-- KEYS: lease, meta, queue, seen
-- ARGV: retention in ms; then the fence of one holder, or "force" to remove a foreign lock too
-- Replies: 1 removed; 2 removed, and a waiter could not be notified; 0 there was no such holder; {-4, bytes} no lock has
--   a value of that size; {-5, remaining ms} the value is not one of our tokens
local key, meta_key, queue_key, seen_key = keys[1], keys[2], keys[3], keys[4]
local retention, is_forced = args[1], args[2] == 'force'
local fence = not is_forced and args[2]
-- import read_key, open_lease, hand_over, is_foreign
local value, totals = read_key('')
if not value then return 0 end

if totals then
  -- import list_shares
  local now, now_text = server_time()
  local was_held = false
  for _, each in ipairs(list_shares(now)) do
    was_held = was_held or each.remaining >= 0
    if each.remaining >= 0 and string.match(each.grant, '^%d+') == fence then
      return hand_over(each.token, retention, (open_lease(totals, each.token, must('HGET', key, each.token), retention, now, now_text)))
    end
  end
  -- Without a fence, the hash is replaced as a whole, like an exclusive lease. It may have outlived its shares.
  local reply = not fence and hand_over(nil, retention)
  return was_held and reply or 0
end

-- Another library's hash or sorted set is left alone, since it may as well be data.
value = must('GET', key)
if #value == 0 or #value > 256 then return {-4, #value} end
if not is_forced and is_foreign(value) then return {-5, must('PTTL', key)} end
local last = fence and parse_meta(must('GET', meta_key), value)
if last and not (last.since and last.fence == fence) then return 0 end
return hand_over(value, retention)
