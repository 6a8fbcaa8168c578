-- Takes a name from all its holders, or from one, and admits the next waiters.
--
-- KEYS: lease, meta, queue, seen. ARGV: retention in ms; for one holder also its fence
-- Replies: 1 removed; 2 removed, and a waiter could not be notified; 0 there was no such holder; {-4, bytes} the value is
--   no owner token
local key, meta_key, queue_key, seen_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local retention, fence = ARGV[1], ARGV[2]
-- import read_lease, hand_over
local value = must('GET', key)
if not value then return 0 end

local lease = read_lease(value, retention)
if lease and fence then
  local index = index_of(lease.holders, 'fence', fence)
  return index and hand_over(table.remove(lease.holders, index).token, retention, lease) or 0
elseif lease then
  lease.holders = {}
  return hand_over(nil, retention, lease)
end

if #value == 0 or #value > 256 then return {-4, #value} end
local last = fence and parse_meta(must('GET', meta_key), value)
if last and not (last.since and last.fence == fence) then return 0 end
return hand_over(value, retention)
