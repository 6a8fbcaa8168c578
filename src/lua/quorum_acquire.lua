-- Grants the lease at one server of a quorum, or says who holds it there. There is no queue.
--
-- KEYS: lease, meta
-- ARGV: token, ttl in ms, not-after in server microseconds (0: none), fence floor, "host:pid label",
--   the proposed time of the fence in server microseconds, the same for all servers (0: unknown), retention in ms
-- Replies: {1, fence, now, time}         granted. The final fence must not be older than this time (0: granted before)
--   {0, remaining ms, holder, token}     busy. Holder: as acquire reports it; the beginning of its token
--   {-1, now}                            too late; nothing was done
--   {-3}                                 there is no higher fence
local GRANTED, BUSY, TOO_LATE = 1, 0, -1
local key, meta_key = keys[1], keys[2]
local token, ttl, not_after, floor, who, retention = args[1], args[2], args[3], args[4], args[5], args[7]
-- import parse_meta
local value = must('GET', key)
local meta = must('GET', meta_key)
local last = parse_meta(meta, value or token)
if value and value ~= token then
  -- import has_token_form
  local unnamed = has_token_form(value) and ' ' or ''
  return {BUSY, must('PTTL', key), last.who or unnamed, string.sub(value, 1, 64)}
end

-- import server_time, next_fence, write_meta
local now, now_text = server_time()
if not_after ~= '0' and now > not_after + 0 then return {TOO_LATE, now_text} end
if last.is_newer then return {BUSY, must('PTTL', meta_key), last.who, ''} end
if last.spent then return {BUSY, 0, '', ''} end
if value then
  -- import extend_key
  extend_key(ttl, retention)
  if last.since then return {GRANTED, last.fence, now_text, '0'} end
end

-- Servers that use the proposed time choose the same fence, which saves a round trip. But it is only the client's
-- estimate. If it is wrong, the fence stays behind the clock, and the client raises it. A fence from this server's own
-- clock would exceed the final one wherever the request arrives late.
local proposed, tolerance = args[6] + 0, 10000
local fence_time = math.abs(proposed - now) <= tolerance and args[6] or now_text
if proposed == 0 or proposed > now + tolerance then proposed = now - 1000000 end
local number, lead = next_fence(last_fence(meta), floor, proposed)
local fence = to_text(number)
write_meta(fence, lead, token, now_text, who, ttl, retention)
if not value and not must('SET', key, token, 'NX', 'PX', ttl) then return {BUSY, 0, '', ''} end
return {GRANTED, fence, now_text, fence_time}
