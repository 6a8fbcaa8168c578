-- import leave_queue, queue_life, channel

-- Gives a waiter its position, or keeps it alive. Returns how many are ahead of it, and its arrival.
local function join_queue(waiter, retention, now, now_text)
  local arrival, lifetime, life = waiter.arrival, waiter.lifetime, queue_life(waiter.lifetime, retention)
  local entry, other_form = waiter.entry, without_channel(waiter.entry)
  if waiter.channel_id == '-' then entry, other_form = other_form, entry end
  local score = arrival
  local moves = other_form ~= entry
  if arrival == '0' then
    -- If the reply to its first request was lost, the waiter may already be in the queue, in either form.
    local found = moves and call('ZSCORE', queue_key, other_form)
    moves = found ~= false
    score = type(found) == 'string' and found or now_text
  else
    -- A server without memory refuses ZADD, unless the script has written something before.
    call('PEXPIRE', queue_key, life)
  end
  local added = must('ZADD', queue_key, 'NX', score, entry)
  if moves then must('ZREM', queue_key, other_form) end
  local expires, refusal = pcall(must, 'PEXPIRE', queue_key, life)
  if not expires then
    call('ZREM', queue_key, entry)
    error(refusal)
  end
  if arrival == '0' then
    if added == 0 then score = tonumber(call('ZSCORE', queue_key, entry)) or now end
    arrival = string.format('%.0f', score)
  elseif now - arrival >= lifetime * 250 or now < arrival + 0 then
    -- It has asked again after a heartbeat. That is a third of its lifetime, and a waiter may ask up to 10 % sooner.
    local written = call('HSET', seen_key, waiter.token, string.format('%.0f', now / 1000 + lifetime))
    if type(written) == 'number' then call('PEXPIRE', seen_key, life) end
  end
  local ahead = call('ZRANK', queue_key, entry)
  return type(ahead) == 'number' and ahead or 0, arrival
end

-- 1 the waiter's channel has a subscriber, or it needs none; 0 it has none; -1 unknown; -2 PUBLISH is refused.
local function subscription_state(waiter)
  if waiter.channel_id == '-' then return 1 end
  local subscribers = count_subscribers(waiter.channel_id)
  local state = not subscribers and -1 or subscribers > 0 and 1 or 0
  if waiter.how == 'p' and state ~= 0 and not publish(is_sharded(waiter.channel_id) and 'probe:' or 'probe', '') then return -2 end
  return state
end
