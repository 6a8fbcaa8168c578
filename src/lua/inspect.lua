-- Reports all that is known of a lease.
--
-- KEYS: lease, meta, queue
-- Replies: {held (1 or 0), remaining ms, last fence, granted at ("" if unknown), now, holder as acquire reports it, waiters,
--   {entry, arrival, ...} of the first 100 waiters[, {the line of each share}]}; times in server microseconds
local key, meta_key, queue_key = KEYS[1], KEYS[2], KEYS[3]
-- import server_time, parse_meta, parse_shares
local value = must('GET', key)
local last = parse_meta(must('GET', meta_key), value or '')
local now, now_text = server_time()
local remaining = must('PTTL', key)
local shares = parse_shares(value, now)
for index, holder in ipairs(shares or {}) do shares[index] = string.sub(holder.line, 1, -2) end
-- The queue may be out of this user's sight.
local waiters = tonumber(call('ZCARD', queue_key)) or 0
local first = waiters > 0 and call('ZRANGE', queue_key, 0, 99, 'WITHSCORES') or {}
if first.err then first = {} end
return {value and 1 or 0, remaining, last.fence, last.since or '', now_text, last.who or '', waiters, first, shares}
