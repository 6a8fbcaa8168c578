-- Grants a lease, or says who holds it. A waiter takes its place in the queue, or leaves it.
--
-- KEYS: lease, meta, queue, seen
-- ARGV: token, ttl in ms, not-after in server microseconds (0: none), fence floor, "host:pid label", retention in ms
--   of a waiter also: how ("q": take a place, "p": the same, and probe PUBLISH, "l": leave), its entry in the queue,
--   its arrival in server microseconds (0: now), for how many ms the place is good, its channel ID ("-": none)
-- Replies: "fence now"                 granted, by this request or an earlier one. A text: an array costs the server 2 µs more
--   {0, remaining ms, holder}         busy. Holder: " host:pid label"; "-host:pid label" if the lease was given back
--                                     and stands only for its min_hold; "" if it is none of ours
--   {0, remaining ms, holder, now, waiters ahead, arrival, subscribed}
--                                     busy, and queued. Subscribed: 1 its channel has a subscriber, 0 it has none,
--                                     -1 unknown, -2 PUBLISH is refused
--   {-1, now}                         too late; nothing was done
--   {-2, command, error, key}         the server refused a command
--   {-3}                              there is no higher fence
local BUSY, TOO_LATE, REFUSED, NO_FENCE = 0, -1, -2, -3
local call = redis.pcall
-- Each use of a global takes time.
local keys, args = KEYS, ARGV
local key, meta_key, queue_key, seen_key = keys[1], keys[2], keys[3], keys[4]
local token, ttl, not_after, retention, how = args[1], args[2], args[3], args[6], args[7]

local holder = call('GET', key)
if holder and type(holder) == 'table' then return {REFUSED, 'GET', holder.err, key} end

-- Waiters alone pay for these functions.
local leave, busy
if how then
  leave = function()
    local own_entry = ARGV[8]
    -- insert leave_queue
  end

  busy = function(remaining, who, now, now_text)
    if how == 'l' then return leave() or {BUSY, remaining, who} end
    local own_entry, arrival, lifetime, channel_id = ARGV[8], ARGV[9], ARGV[10], ARGV[11]
    -- insert queue_life
    -- A token has one place in the queue, in one of two forms: with its channel ID, or with "-" instead.
    local other_form = string.gsub(own_entry, '^(%S+ %d+ %d+ %d+) %S+', '%1 -')
    if channel_id == '-' then own_entry, other_form = other_form, own_entry end
    local place = arrival
    local moves = other_form ~= own_entry
    if arrival == '0' then
      -- If the reply to its first request was lost, the waiter may already be in the queue, in either form.
      local found = moves and call('ZSCORE', queue_key, other_form)
      moves = found ~= false
      place = type(found) == 'string' and found or now_text
    end
    -- A server without memory refuses ZADD, unless the script has written something before. So a waiter that repeats its
    -- request keeps its place.
    if arrival ~= '0' then call('PEXPIRE', queue_key, queue_life) end
    local added = call('ZADD', queue_key, 'NX', place, own_entry)
    if type(added) == 'table' then return {REFUSED, 'ZADD', added.err, queue_key} end
    if moves then
      local removed = call('ZREM', queue_key, other_form)
      if type(removed) == 'table' then return {REFUSED, 'ZREM', removed.err, queue_key} end
    end
    local set = call('PEXPIRE', queue_key, queue_life)
    if type(set) == 'table' then
      call('ZREM', queue_key, own_entry)
      return {REFUSED, 'PEXPIRE', set.err, queue_key}
    end
    if arrival == '0' then
      if added == 0 then place = tonumber(call('ZSCORE', queue_key, own_entry)) or now end
      arrival = string.format('%.0f', place)
    elseif now - arrival >= lifetime * 250 or now < arrival + 0 then
      -- It has asked again after a heartbeat. That is a third of its lifetime, and a waiter may ask up to 10 % sooner.
      local written = call('HSET', seen_key, token, string.format('%.0f', now / 1000 + lifetime))
      if type(written) == 'number' then call('PEXPIRE', seen_key, queue_life) end
    end
    local ahead = call('ZRANK', queue_key, own_entry)
    local subscribed = 1
    if channel_id ~= '-' then
      local numsub = call('PUBSUB', 'NUMSUB', 'redlease:inbox:' .. channel_id)
      subscribed = numsub.err and -1 or numsub[2] > 0 and 1 or 0
      if how == 'p' and subscribed ~= 0 and type(call('PUBLISH', 'redlease:inbox:probe', '')) == 'table' then subscribed = -2 end
    end
    return {BUSY, remaining, who, now_text, type(ahead) == 'number' and ahead or 0, arrival, subscribed}
  end
end

if holder and holder ~= token then
  local remaining = call('PTTL', key)
  if type(remaining) == 'table' then return {REFUSED, 'PTTL', remaining.err, key} end
  local meta = call('GET', meta_key)
  local old_fence = type(meta) == 'string' and string.match(meta, '^%d+ ')
  local who = ''
  if old_fence and string.sub(meta, #old_fence + 1, #old_fence + #holder + 1) == holder .. ' ' then
    who = string.match(meta, '^%d+([ -].*)$', #old_fence + #holder + 2) or ''
  end
  if not how then return {BUSY, remaining, who} end
  -- insert server_time
  -- insert in_time
  return busy(remaining, who, now, now_text)
end

local meta = call('GET', meta_key)
if type(meta) == 'table' then return {REFUSED, 'GET', meta.err, meta_key} end
-- insert server_time
-- insert in_time
if holder then
  -- insert remembered
  -- The lease was released with a min_hold. A late request must not take it again.
  if mark == '-' then return {BUSY, 0, ''} end
  -- insert lengthen
  if since then return old_fence .. ' ' .. now_text end
else
  local waiters = call('ZCARD', queue_key)
  if waiters ~= 0 and type(waiters) == 'number' then
    local asker = token
    -- insert hand_over
    if next_holder then
      if how then return busy(next_ttl + 0, ' ' .. next_holder, now, now_text) end
      return {BUSY, next_ttl + 0, ' ' .. next_holder}
    end
    if not searched then
      if how then return busy(0, '', now, now_text) end
      return {BUSY, 0, ''}
    end
    if how then
      local refused = leave()
      if refused then return refused end
    end
  end
end

local floor, who = args[4], args[5]
-- insert next_fence
-- insert remember_fence
if not holder then
  local set = call('SET', key, token, 'NX', 'PX', ttl)
  -- Only a server whose scripts are not atomic lets another client in since the GET.
  if not set then return how and busy(0, '', now, now_text) or {BUSY, 0, ''} end
  if set.err then return {REFUSED, 'SET', set.err, key} end
end
return fence_text .. ' ' .. now_text
