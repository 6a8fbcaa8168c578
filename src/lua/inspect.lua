-- Reports all that is known of a lease.
--
-- KEYS: lease, meta, queue. ARGV: how many shares the reply may have (0: all)
-- Replies: {state, remaining ms, last fence, granted at ("" if unknown), now, holder (see parse_meta), waiters,
--   {entry, arrival, ...} of the first 100 waiters[, {"token remaining fence[/slot] since host:pid label" of each share}]};
--   times in server microseconds, and what remains in ms. {-6} there are too many shares
--   The state is 0 if the name is free, 1 if it is held, and 2 if its value is not one of our tokens
local TOO_MANY_SHARES = -6
local key, meta_key, queue_key, max_shares = keys[1], keys[2], keys[3], args[1] + 0
-- import server_time, parse_meta, read_key, list_shares, has_token_form
local value, totals = read_key('')
local now, now_text = server_time()
local lines
if totals then
  local _, holders = struct.unpack(TOTALS_FORMAT, totals)
  if max_shares > 0 and holders > max_shares then return {TOO_MANY_SHARES} end
  lines = {}
  for _, each in ipairs(list_shares(now)) do
    if each.remaining >= 0 then lines[#lines + 1] = string.format('%s %d %s ', each.token, each.remaining, each.grant) .. each.details end
  end
end
local last = parse_meta(must('GET', meta_key), not totals and value or '')
local remaining = must('PTTL', key)
-- The queue may be out of this user's sight.
local waiters = tonumber(call('ZCARD', queue_key)) or 0
local first = waiters > 0 and call('ZRANGE', queue_key, 0, 99, 'WITHSCORES') or {}
if first.err then first = {} end
local state = value and 1 or 0
if value and not totals and not last.since and not has_token_form(value) then state = 2 end
return {state, remaining, last.fence, last.since or '', now_text, last.who or '', waiters, first, lines}
