-- Reports what is stored for a name of any kind, and changes nothing. The client works out what it means.
--
-- The reply is "free", "held" or "shared", and then: now_us, the key's remaining ms, its value, meta, the number of
-- waiters, the first entries of the queue with their arrivals, and the shares as list_shares returns them.
-- It is too_many_shares if there are more than max_shares.

-- include lib/lease.lua
-- include lib/shares.lua
-- include lib/totals.lua

local MAX_LISTED_WAITERS = 100

local max_shares, request_id = unpack(ARGV)

local lease = read_lease('')
if lease.type == 'data' then redis.call('GET', key) end  -- this ends the script with the error WRONGTYPE
local now_us = server_time_us()

local state, shares = 'free', {}
if lease.owner then state = 'held' end
if lease.type == 'shares' then
  if parse_totals(lease.totals_text).holders > tonumber(max_shares) then return {'too_many_shares', request_id} end
  state, shares = 'shared', list_shares(now_us)
end

local meta = redis.call('GET', meta_key) or ''
local remaining_ms = redis.call('PTTL', key)

-- This user may not be allowed to see the queue.
local waiters = tonumber(redis.pcall('ZCARD', queue_key)) or 0
local entries = {}
if waiters > 0 then entries = redis.pcall('ZRANGE', queue_key, 0, MAX_LISTED_WAITERS - 1, 'WITHSCORES') end
if is_error(entries) then entries = {} end

return {state, now_us, remaining_ms, shortened(lease.owner or ''), meta, waiters, entries, shares, request_id}
