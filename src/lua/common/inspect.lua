-- Reports what is stored for a name of any kind, and changes nothing. The client works out what it means.
--
-- The reply is "free", "held" or "shared", and then: now_us, the key's remaining ms, its value, meta, the number of
-- waiters, the first entries of the queue with their arrivals, and the shares as list_shares returns them.
-- Dead waiters are neither counted nor listed. The reply is too_many_shares if there are more than max_shares.
--
-- If `scope` is "holders" instead of "all", the script reads no entry of the queue, so that its cost does not depend on
-- the queue's length. It then lists no waiters, and their number includes the dead ones.

-- include lib/lease.lua
-- include lib/notify.lua
-- include lib/queue.lua
-- include lib/shares.lua
-- include lib/totals.lua

local MAX_LISTED_WAITERS = 100
local MAX_CHECKED_WAITERS = 512  -- so that a long queue cannot block the server

-- Returns whether a waiter has sent no request for its whole lifetime. In doubt, it counts as alive.
--
-- Unlike is_alive, this does not look at the subscription. A live waiter has none while it subscribes again, and a
-- replica sees none of those at its primary. It uses HMGET, because a user who only inspects may lack HGET.
local function is_dead(waiter, now_us)
  local now_ms = now_us / 1000
  if now_ms <= waiter.arrival_us / 1000 + waiter.lifetime_ms then return false end
  local heartbeat = redis.pcall('HMGET', seen_key, waiter.token)
  if is_error(heartbeat) then return false end
  local alive_until_ms = tonumber(heartbeat[1])
  return not alive_until_ms or now_ms > alive_until_ms
end

-- Returns the number of waiters, and the first of their entries, each followed by its arrival. A user who may not read
-- the queue sees none. The waiters behind the first MAX_CHECKED_WAITERS count as alive.
local function list_waiters(scope, now_us)
  local count = tonumber(redis.pcall('ZCARD', queue_key)) or 0
  if count == 0 or scope == 'holders' then return count, {} end
  local stored = redis.pcall('ZRANGE', queue_key, 0, MAX_CHECKED_WAITERS + MAX_LISTED_WAITERS - 1, 'WITHSCORES')
  if is_error(stored) then return count, {} end

  local listed = {}
  for position = 1, #stored / 2 do
    local entry, arrival_us = stored[2 * position - 1], stored[2 * position]
    local waiter = position <= MAX_CHECKED_WAITERS and parse_entry(entry, arrival_us)
    if waiter and is_dead(waiter, now_us) then
      count = count - 1
    elseif #listed < 2 * MAX_LISTED_WAITERS then
      listed[#listed + 1] = entry
      listed[#listed + 1] = arrival_us
    end
  end
  return count, listed
end

local max_shares, scope, request_id = unpack(ARGV)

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
if state == 'free' and string.find(meta, '^v[2-9]') then
  -- A later version has written meta, and this version grants nothing until that expires.
  state, remaining_ms = 'held', redis.call('PTTL', meta_key)
end
local waiters, entries = list_waiters(scope, now_us)

return {state, now_us, remaining_ms, shortened(lease.owner or ''), meta, waiters, entries, shares, request_id}
