-- import share_of, first_conflict, index_of, commit_grants, queue_life

-- Returns the waiter of a queue entry, in the form of a new holder; nil if the entry is malformed.
local function parse_entry(entry, arrival)
  local token, ttl, lifetime, floor, channel_id, who = string.match(entry, '^(%S+) (%d+) (%d+) (%d+) (%S+) (.*)$')
  if not token then return nil end
  local permits, limit, kind = share_of(token)
  return {
    token = token, permits = permits, limit = limit, kind = kind, remaining = ttl + 0, floor = floor, who = who,
    entry = entry, arrival = arrival, lifetime = lifetime + 0,
    channel = channel_id ~= '-' and 'redlease:notify:' .. channel_id}
end

-- Whether the waiter can be notified, or will ask soon. Sets waiter.subscribed, and adds its token to the set
-- `heartbeats` if it has one.
local function is_alive(waiter, now, heartbeats)
  local age = (now - waiter.arrival) / 1000
  local alive = age >= 0 and age <= waiter.lifetime
  -- A waiter that has asked again after a heartbeat has written down until when it is alive.
  if age < 0 or age >= waiter.lifetime / 4 then
    local alive_until = tonumber(call('HGET', seen_key, waiter.token))
    if alive_until then alive, heartbeats[waiter.token] = alive_until >= now / 1000, true end
  end
  if not alive or not waiter.channel then return alive end
  local subscribers = call('PUBSUB', 'NUMSUB', waiter.channel)[2]
  waiter.subscribed = subscribers and subscribers > 0
  return subscribers ~= 0
end

-- Puts a waiter back, with its position and its heartbeat.
local function requeue(waiter, retention, heartbeats)
  call('ZADD', queue_key, waiter.arrival, waiter.entry)
  call('PEXPIRE', queue_key, queue_life(waiter.lifetime, retention))
  heartbeats[waiter.token] = nil
end

-- Moves waiters from the queue to lease.holders while they fit, and drops dead ones. Looks at no more than 512.
-- Returns whether nobody is ahead of the caller any more, and the waiter that did not fit, if any.
local function pop_waiters(lease, caller, asks, heartbeats)
  local holders = lease.holders
  for _ = 1, 512 do
    if first_conflict(holders, 1, math.huge) then break end
    -- A waiter that may not fit stays in the queue until that is known. Removing the last entry deletes the queue's key,
    -- and while its slot migrates, a script cannot create that key again.
    local is_free = #holders == 0
    local first = is_free and call('ZPOPMIN', queue_key) or call('ZRANGE', queue_key, 0, 0, 'WITHSCORES')
    if not first[1] then return true end
    local waiter = parse_entry(first[1], first[2])
    local is_caller = waiter and waiter.token == caller
    -- After a slot has moved, a waiter may have two entries.
    local is_other = waiter and not is_caller and not index_of(holders, 'token', waiter.token)
    local is_waiting = is_caller and asks or is_other and is_alive(waiter, lease.now, heartbeats)
    if is_waiting and first_conflict(holders, waiter.permits, waiter.limit) then
      heartbeats[waiter.token] = nil
      return false, waiter
    end
    if not is_free and call('ZREM', queue_key, first[1]) ~= 1 then return true end
    if is_waiting then
      if is_caller then return true end
      -- A waiter that has to ask for its grant does so within a heartbeat.
      if not waiter.subscribed then waiter.remaining = waiter.lifetime / 2 end
      holders[#holders + 1] = waiter
    end
  end
  return false
end

-- Notifies the holders from position `first` on. Returns whether that failed for one of them.
local function publish_grants(lease, first)
  local refused, unverified = false, false
  for index = first, #lease.holders do
    local waiter = lease.holders[index]
    if waiter.subscribed then
      local message = waiter.token .. ' ' .. waiter.fence .. waiter.slot .. ' ' .. lease.now_text .. ' ' .. key
      if type(call('PUBLISH', waiter.channel, message)) ~= 'number' then
        waiter.remaining, refused = waiter.lifetime / 2, true
      end
    elseif waiter.channel then
      -- The server does not say whether anybody listens, so this is only a hint to ask.
      call('PUBLISH', waiter.channel, waiter.token)
      unverified = true
    end
  end
  if refused then pcall(write_holders, lease, longest_ttl(lease.holders)) end
  return refused or unverified
end

-- Grants to the waiters at the head of the queue while they fit. It never ends the script: if the grants cannot be
-- written, the waiters keep their positions. The entry of the token `caller` ends the search if it `asks`, and else is dropped.
-- Returns {granted, notify_failed, callers_turn, blocked}; for the last two see pop_waiters.
local function admit(lease, caller, asks)
  local first, heartbeats = #lease.holders + 1, {}
  local callers_turn, blocked = pop_waiters(lease, caller, asks, heartbeats)
  local granted, notify_failed = false, false
  if lease.holders[first] then
    local meta = call('GET', meta_key)
    local ok, written = pcall(commit_grants, lease, first, type(meta) == 'string' and meta)
    if ok and written then
      granted, notify_failed = true, publish_grants(lease, first)
    else
      while lease.holders[first] do requeue(table.remove(lease.holders), lease.retention, heartbeats) end
      -- The caller's own attempt reports the reason.
      callers_turn = true
    end
  end
  for token in pairs(heartbeats) do call('HDEL', seen_key, token) end
  return {granted = granted, notify_failed = notify_failed, callers_turn = callers_turn, blocked = blocked}
end
