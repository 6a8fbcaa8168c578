-- Reading the queue, and taking waiters out of it.
--
-- The queue is a sorted set. An entry is "v1 TOKEN TTL_MS LIFETIME_MS FENCE_FLOOR CHANNEL_ID HOLDER", and its score is
-- the waiter's arrival. It has all that a grant needs, since another client's release makes that grant. A waiter that
-- polls has "-" as its channel ID. The hash `seen` has the heartbeats: for each token, until when its waiter is alive.
--
-- Most commands here use redis.pcall, because a user who may not use the queue can still acquire and release leases.

-- One request looks at no more than 512 entries, so that a long queue cannot block the server.
local entries_left = 512

-- Returns the waiter of an entry, or nil if the entry is malformed. Later formats begin with the same words, so that
-- each version can tell whether a waiter is alive.
local function parse_entry(entry, arrival_us)
  local version, token, ttl_ms, lifetime_ms, fence_floor, channel_id, holder_name =
    string.match(entry, '^v(%d) (%S+) (%d+) (%d+) (%d+) (%S+) (.*)$')
  if not version then return nil end
  return {
    entry = entry, arrival_us = tonumber(arrival_us), is_newer = version ~= '1',
    token = token, ttl_ms = tonumber(ttl_ms), fence_floor = tonumber(fence_floor), holder_name = holder_name,
    lifetime_ms = tonumber(lifetime_ms), channel_id = channel_id ~= '-' and channel_id,
  }
end

-- A waiter's arrival proves that it is alive for one lifetime, so a short wait needs no heartbeat. The waiter asks
-- again after about a third of that lifetime, and writes a heartbeat from then on. An arrival in the future proves
-- nothing, since the server's clock has been set back.
local function needs_heartbeat(arrival_us, lifetime_ms, now_us)
  local waited_ms = (now_us - arrival_us) / 1000
  return waited_ms < 0 or waited_ms >= lifetime_ms / 4
end

-- Returns whether a waiter has asked recently, and still listens if it has a channel. It notes has_heartbeat and
-- is_subscribed in the waiter. If the server does not tell who subscribes, the waiter counts as alive.
local function is_alive(waiter, now_us)
  if needs_heartbeat(waiter.arrival_us, waiter.lifetime_ms, now_us) then
    local alive_until_ms = tonumber(redis.pcall('HGET', seen_key, waiter.token))
    waiter.has_heartbeat = alive_until_ms ~= nil
    if not alive_until_ms then
      if waiter.arrival_us > now_us then return false end
      alive_until_ms = waiter.arrival_us / 1000 + waiter.lifetime_ms
    end
    if now_us / 1000 > alive_until_ms then return false end
  end
  if not waiter.channel_id then return true end
  local subscribers = count_subscribers(waiter.channel_id)
  waiter.is_subscribed = subscribers ~= nil and subscribers > 0
  return subscribers ~= 0
end

-- Removes the first entry. Returns false if the server refuses that.
local function pop_entry()
  return not is_error(redis.pcall('ZPOPMIN', queue_key))
end

local function forget_heartbeat(waiter)
  if waiter.has_heartbeat then redis.pcall('HDEL', seen_key, waiter.token) end
end

-- Returns the first waiter for which is_waiting(waiter) is true, and removes the entries in front of it. The waiter
-- itself stays in the queue. Returns nil if there is none, and nil, true if this request may look at no more entries.
local function first_waiter(is_waiting)
  local found, gave_up
  local removed = {}
  while not found do
    gave_up = entries_left == 0
    if gave_up then break end
    entries_left = entries_left - 1
    local first = redis.pcall('ZRANGE', queue_key, '0', '0', 'WITHSCORES')
    if not first[1] then break end
    local waiter = parse_entry(first[1], first[2])
    if waiter and is_waiting(waiter) then
      found = waiter
    elseif pop_entry() then
      removed[#removed + 1] = waiter
    else
      break
    end
  end
  -- After a cluster's slot has moved, a waiter may have a dead entry in front of its live one. They share a heartbeat.
  for _, waiter in ipairs(removed) do
    if not found or waiter.token ~= found.token then forget_heartbeat(waiter) end
  end
  return found, gave_up
end

-- Returns how long the queue and the heartbeats last after a request. That must cover the other waiters too.
local function queue_ttl_ms(lifetime_ms, retention_ms)
  local MAX_LIFETIME_MS = 15000  -- no Client gives its waiters a longer lifetime
  return digits(math.max(retention_ms, lifetime_ms, MAX_LIFETIME_MS))
end

-- A waiter that loses its subscription goes on polling, so its entry may be stored with or without the channel ID.
local function without_channel(entry)
  return (string.gsub(entry, '^(v1 %S+ %d+ %d+ %d+) %S+', '%1 -'))
end

-- Removes a waiter's entry and heartbeat. If the server refuses that, the command is repeated with redis.call to end
-- the script: the client must know that the lease may still be granted to the entry.
local function leave_queue(token, entry)
  if is_refusal(redis.pcall('ZREM', queue_key, entry, without_channel(entry))) then
    redis.call('ZREM', queue_key, entry, without_channel(entry))
  end
  redis.pcall('HDEL', seen_key, token)
end

-- Tells the first waiters to ask, because their turn comes sooner than they know. By default it tells three, since the
-- first may leave or die before its turn. Returns false if the server refuses to publish.
local function wake_first_waiters(count)
  local woken = 0
  for _, entry in ipairs(redis.pcall('ZRANGE', queue_key, '0', '15')) do
    local waiter = parse_entry(entry, 0)
    if waiter and waiter.channel_id then
      local receivers = publish(waiter.channel_id, 'ask')
      if not receivers then return false end
      woken = woken + receivers
    end
    if woken >= (count or 3) then break end
  end
  return true
end
