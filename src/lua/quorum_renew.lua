-- Lengthens a lease at one server of a quorum. If the server does not have the lease, it puts it back with its fence,
-- unless it has granted it to another client since. That client may have got no majority. So the reply names the fence
-- of that grant. Once a majority has confirmed the lease, the caller asks again with that fence. After yet another
-- grant, the lease is not put back.
--
-- KEYS: lease, meta
-- ARGV: token, ttl in ms, fence (0: do not put it back), not-after in server microseconds, "host:pid label",
--   ms since the grant, "1" if the lease may have a min_hold, retention in ms
-- Replies: 1 renewed; 2 put back; 0 gone; -1 taken; {0, now} gone, and too late to be put back;
--   {0, now, fence} gone, and another was granted it since, with this fence
local key, meta_key = keys[1], keys[2]
local token, ttl, fence, not_after, who = args[1], args[2], args[3], args[4], args[5]
local age, has_min_hold, retention = args[6], args[7] == '1', args[8]
-- import parse_meta, extend_key
local value = must('GET', key)
if value == token then
  if has_min_hold and parse_meta(must('GET', meta_key), token).spent then return 0 end
  extend_key(ttl, retention)
  return 1
end
if value then return -1 end
if fence == '0' then return 0 end

-- import server_time, write_meta
local last = parse_meta(must('GET', meta_key), token)
if last.spent then return 0 end
local now, now_text = server_time()
if now > not_after + 0 then return {0, now_text} end
if last.fence + 0 > fence + 0 then return {0, now_text, last.fence} end
local lead = math.max(0, fence - math.floor(now / 1000000) * 1048576)
-- A min_hold counts from the grant, not from now.
write_meta(fence, lead, token, string.format('%.0f', now - age * 1000), who, ttl, retention)
return must('SET', key, token, 'NX', 'PX', ttl) and 2 or -1
