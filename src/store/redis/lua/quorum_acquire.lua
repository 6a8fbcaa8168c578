-- Grants the lease at one server of a quorum, or says who holds it there. There is no queue.
--
-- KEYS: lease, meta
-- ARGV: token, ttl in ms, not-after in server microseconds (0: none), fence floor, "host:pid label",
--   the proposed time of the fence in server microseconds, the same for all servers (0: unknown), retention in ms
-- Replies: {1, fence, now, time}         granted. The final fence must not be older than this time (0: granted before)
--   {0, remaining ms, holder, token}     busy. Holder: as acquire reports it; the beginning of its token
--   {-1, now}                            too late; nothing was done
--   {-2, command, error, key}            the server refused a command
--   {-3}                                 there is no higher fence
local call = redis.pcall
local GRANTED, BUSY, TOO_LATE, REFUSED, NO_FENCE = 1, 0, -1, -2, -3
local key, meta_key = KEYS[1], KEYS[2]
local token, ttl, not_after, floor, who = ARGV[1], ARGV[2], ARGV[3], ARGV[4], ARGV[5]
local retention = ARGV[7]

local holder = call('GET', key)
if type(holder) == 'table' then return {REFUSED, 'GET', holder.err, key} end
local meta = call('GET', meta_key)
if type(meta) == 'table' then return {REFUSED, 'GET', meta.err, meta_key} end
if holder and holder ~= token then
  local remaining = call('PTTL', key)
  if type(remaining) == 'table' then return {REFUSED, 'PTTL', remaining.err, key} end
  local its_fence = string.match(meta or '', '^%d+ ') or ''
  local its_holder = ''
  if string.sub(meta or '', #its_fence + 1, #its_fence + #holder + 1) == holder .. ' ' then
    its_holder = string.match(meta, '^%d+([ -].*)$', #its_fence + #holder + 2) or ''
  end
  return {BUSY, remaining, its_holder, string.sub(holder, 1, 64)}
end

-- insert server_time
-- insert in_time
-- insert remembered
-- The token was given back: this request was on its way for long.
if mark == '-' then return {BUSY, 0, '', ''} end
if holder then
  -- insert lengthen
  if since then return {GRANTED, old_fence, now_text, '0'} end
end

-- Servers that use the proposed time choose the same fence, which saves a round trip. But it is only the client's
-- estimate. If it is wrong, the fence stays behind the clock, and the client raises it. A fence from this server's own
-- clock would exceed the final one wherever the request arrives late.
local proposed, tolerance = ARGV[6] + 0, 10000
local fence_time = math.abs(proposed - now) <= tolerance and ARGV[6] or now_text
if proposed == 0 or proposed > now + tolerance then proposed = now - 1000000 end
now = proposed
seconds = math.floor(now / 1000000)
-- insert next_fence
-- insert remember_fence
if not holder then
  local set = call('SET', key, token, 'NX', 'PX', ttl)
  if not set then return {BUSY, 0, '', ''} end
  if set.err then return {REFUSED, 'SET', set.err, key} end
end
return {GRANTED, fence_text, now_text, fence_time}
