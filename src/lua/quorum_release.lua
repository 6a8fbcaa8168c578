-- Gives a lease back at one server of a quorum.
--
-- KEYS: lease, meta
-- ARGV: token; "1" if an earlier request of this token may still be on its way; "1" to tell those who wait;
--   retention in ms; min_hold in ms ("": none)
-- Replies: 1 released; 2 released, and announced to waiters;
--   3 released before, and stands only for its min_hold; 0 gone; -1 taken
local key, meta_key = keys[1], keys[2]
local token, may_overtake, announces, retention, min_hold = args[1], args[2] == '1', args[3] == '1', args[4], tonumber(args[5])
-- import parse_meta, expire_meta
local value = must('GET', key)
if value and value ~= token then return -1 end
local ends_in
if value and (min_hold or may_overtake) then
  -- import keep_for_min_hold
  local last = parse_meta(call('GET', meta_key), token)
  if last.spent then return 3 end
  ends_in = min_hold and keep_for_min_hold(last.since, min_hold)
end
if may_overtake or ends_in then
  -- import spend_token
  spend_token(token, retention)
end
expire_meta(token, ends_in or 0, retention)
if not value then return 0 end
if ends_in then return 1 end
must('DEL', key)
if not announces then return 1 end
-- import announce_free
return announce_free() and 2 or 1
