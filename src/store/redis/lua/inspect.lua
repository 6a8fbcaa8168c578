-- Reports all that is known of a lease.
--
-- KEYS: lease, meta, queue
-- Replies: {held (1 or 0), remaining ms, last fence, granted at ("" if unknown), now, holder as acquire reports it, waiters,
--   {entry, arrival, ...} of the first 100 waiters}; times in server microseconds
--   {-2, command, error, key} the server refused a command
local REFUSED = -2
local call = redis.pcall
local key, meta_key, queue_key = KEYS[1], KEYS[2], KEYS[3]

local holder = call('GET', key)
if type(holder) == 'table' then return {REFUSED, 'GET', holder.err, key} end
local meta = call('GET', meta_key)
if type(meta) == 'table' then return {REFUSED, 'GET', meta.err, meta_key} end
-- insert server_time
local remaining = call('PTTL', key)
if type(remaining) == 'table' then return {REFUSED, 'PTTL', remaining.err, key} end
local fence, since, who = '0', '', ''
if meta then
  fence = string.match(meta, '^%d+') or '0'
  if holder and string.sub(meta, #fence + 1, #fence + #holder + 2) == ' ' .. holder .. ' ' then
    since, who = string.match(meta, '^(%d+)([ -].*)$', #fence + #holder + 3)
  end
end
-- The queue may be out of this user's sight.
local waiters = call('ZCARD', queue_key)
if type(waiters) == 'table' then waiters = 0 end
local first = waiters > 0 and call('ZRANGE', queue_key, 0, 99, 'WITHSCORES') or {}
if first.err then first = {} end
return {holder and 1 or 0, remaining, fence, since or '', now_text, who or '', waiters, first}
