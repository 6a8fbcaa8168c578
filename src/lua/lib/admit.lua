-- import commit_grants, queue_life, channel

-- Returns the waiter of a queue entry, in the form of a new holder; nil if the entry is malformed. All versions of
-- an entry begin with the same words, so that each can tell whether a waiter is alive.
local function parse_entry(entry, arrival)
  local version, token, ttl, lifetime, floor, channel_id, who = string.match(entry, '^v(%d) (%S+) (%d+) (%d+) (%d+) (%S+) (.*)$')
  if not token then return nil end
  local permits, limit, kind = share_of(token)
  return {
    token = token, permits = permits, limit = limit, kind = kind, remaining = ttl + 0, floor = floor, who = who,
    grant = false, subscribed = false, entry = entry, arrival = arrival, lifetime = lifetime + 0,
    channel_id = channel_id ~= '-' and channel_id, is_newer = version ~= '1'}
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
  if not alive or not waiter.channel_id then return alive end
  local subscribers = count_subscribers(waiter.channel_id)
  waiter.subscribed = subscribers and subscribers > 0
  return subscribers ~= 0
end

-- Puts a waiter back, with its position and its heartbeat.
local function requeue(waiter, retention, heartbeats)
  call('ZADD', queue_key, waiter.arrival, waiter.entry)
  call('PEXPIRE', queue_key, queue_life(waiter.lifetime, retention))
  heartbeats[waiter.token] = nil
end

-- Moves waiters from the queue to the list `granted` and into the totals while they fit, and drops dead ones. Looks at no
-- more than 512. Returns whether nobody is ahead of the caller any more, and the waiter that did not fit, if any.
local function pop_waiters(lease, granted, caller, asks, heartbeats)
  local is_granted = {}
  for _ = 1, 512 do
    if lease.permits >= lease.limit then break end
    -- A waiter that may not fit stays in the queue until that is known. Removing the last entry deletes the queue's key,
    -- and while its slot migrates, a script cannot create that key again.
    local is_free = lease.holders == 0
    local first = is_free and call('ZPOPMIN', queue_key) or call('ZRANGE', queue_key, 0, 0, 'WITHSCORES')
    if not first[1] then return true end
    local waiter = parse_entry(first[1], first[2])
    local is_caller = waiter and waiter.token == caller
    -- After a slot has moved, a waiter may have two entries.
    local has_share = waiter and (is_granted[waiter.token] or lease.type == 'hash' and call('HGET', key, waiter.token))
    local is_waiting = is_caller and asks or waiter and not is_caller and not has_share and is_alive(waiter, lease.now, heartbeats)
    if is_waiting and waiter.is_newer then
      -- Only a later script knows what this waiter needs, so it keeps its turn and is told to ask.
      requeue(waiter, lease.retention, heartbeats)
      if waiter.channel_id then publish(waiter.channel_id, waiter.token) end
      return false, waiter
    end
    if is_waiting and not fits(lease, waiter) then
      heartbeats[waiter.token] = nil
      return false, waiter
    end
    if not is_free and call('ZREM', queue_key, first[1]) ~= 1 then return true end
    if is_waiting then
      if is_caller then return true end
      -- A waiter that has to ask for its grant does so within a heartbeat.
      if not waiter.subscribed then waiter.remaining = math.floor(waiter.lifetime / 2) end
      count_holder(lease, waiter.permits, waiter.limit, waiter.kind)
      granted[#granted + 1], is_granted[waiter.token] = waiter, true
    end
  end
  return false
end

-- Notifies a new holder. Returns false if that fails.
local function publish_grant(lease, waiter)
  if not waiter.channel_id then return true end
  if not waiter.subscribed then
    -- The server does not say whether anybody listens, so this is only a hint to ask.
    publish(waiter.channel_id, waiter.token)
    return false
  end
  if publish(waiter.channel_id, waiter.token .. ' ' .. waiter.grant .. ' ' .. lease.now_text .. ' ' .. key) then return true end
  waiter.remaining = math.floor(waiter.lifetime / 2)
  if lease.type == 'hash' then
    -- The time to ask may be longer than the waiter's ttl, and the key must outlive the share.
    pcall(function()
      must('PEXPIRE', key, covering_ttl(waiter.remaining))
      write_share(lease, waiter)
    end)
  else
    call('PEXPIRE', key, waiter.remaining)
  end
  return false
end

-- Grants to the waiters at the head of the queue while they fit. It never ends the script: if the grants cannot be
-- written, the waiters keep their positions. The entry of the token `caller` ends the search if it `asks`, and else is dropped.
-- Returns whether a waiter could not be notified, and what pop_waiters returns.
local function admit(lease, caller, asks)
  if lease.permits >= lease.limit then return false, false end
  local holders, permits, limit, at_limit = lease.holders, lease.permits, lease.limit, lease.at_limit
  local granted, heartbeats, notify_failed = {}, {}, false
  local callers_turn, blocked = pop_waiters(lease, granted, caller, asks, heartbeats)
  if granted[1] then
    local ok, written = pcall(commit_grants, lease, granted, call)
    if ok and written then
      for index = 1, #granted do notify_failed = not publish_grant(lease, granted[index]) or notify_failed end
    else
      lease.holders, lease.permits, lease.limit, lease.at_limit = holders, permits, limit, at_limit
      for _, waiter in ipairs(granted) do requeue(waiter, lease.retention, heartbeats) end
      -- The caller's own attempt reports the reason.
      callers_turn = true
    end
    if not callers_turn and not blocked and lease.permits < lease.limit then
      -- There is room for more than one call looks at, so the request of the next waiter goes on.
      -- import hint_waiters
      hint_waiters()
    end
  end
  for token in pairs(heartbeats) do call('HDEL', seen_key, token) end
  return notify_failed, callers_turn, blocked
end
