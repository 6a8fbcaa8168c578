-- Joining the queue, and staying in it.

-- Gives a waiter a place in the queue, or keeps it alive there. The waiter has a token, entry, lifetime_ms, channel_id
-- and arrival_us, which is 0 until a reply has told it. It repeats its arrival in each request, so it gets its place
-- back if the entry was lost. Returns that arrival, and how many waiters are ahead.
local function join_queue(waiter, retention_ms, now_us)
  local entry, other_form = waiter.entry, without_channel(waiter.entry)
  if waiter.channel_id == '-' then entry, other_form = other_form, entry end
  local ttl_ms = queue_ttl_ms(waiter.lifetime_ms, retention_ms)
  local knows_arrival = waiter.arrival_us ~= 0

  -- A server whose memory is full refuses ZADD only as a script's first write, and a waiter must not lose its place.
  if knows_arrival then redis.pcall('PEXPIRE', queue_key, ttl_ms) end

  -- If the reply to its first request was lost, the waiter is in the queue already, in either form.
  local other_score = other_form ~= entry and redis.pcall('ZSCORE', queue_key, other_form)
  local arrival_us = waiter.arrival_us
  if not knows_arrival then arrival_us = tonumber(other_score) or now_us end
  local added = redis.call('ZADD', queue_key, 'NX', digits(arrival_us), entry)
  if other_score then redis.call('ZREM', queue_key, other_form) end
  if added == 0 and not knows_arrival then arrival_us = tonumber(redis.pcall('ZSCORE', queue_key, entry)) or now_us end

  -- A queue without an expiry would stay for ever. So the entry is taken back, and redis.call reports the refusal.
  if is_error(redis.pcall('PEXPIRE', queue_key, ttl_ms)) then
    redis.pcall('ZREM', queue_key, entry)
    redis.call('PEXPIRE', queue_key, ttl_ms)
  end

  if knows_arrival and needs_heartbeat(arrival_us, waiter.lifetime_ms, now_us) then
    local written = redis.pcall('HSET', seen_key, waiter.token, digits(now_us / 1000 + waiter.lifetime_ms))
    if not is_error(written) then redis.pcall('PEXPIRE', seen_key, ttl_ms) end
  end
  return arrival_us, tonumber(redis.pcall('ZRANK', queue_key, entry)) or 0
end

-- Returns whether a grant could be announced on a channel: 'reachable', 'unsubscribed', 'unknown' or 'publish_refused'.
-- Some servers refuse PUBLISH only in scripts, so the action 'join_and_probe' tries it on a channel that nobody uses.
local function subscription_state(channel_id, action)
  if channel_id == '-' then return 'reachable' end  -- this waiter polls, and expects no message
  local subscribers = count_subscribers(channel_id)
  if subscribers == 0 then return 'unsubscribed' end
  if action == 'join_and_probe' then
    local _, is_sharded = channel_name(channel_id)
    if not publish(is_sharded and 'probe:' or 'probe', '') then return 'publish_refused' end
  end
  if not subscribers then return 'unknown' end
  return 'reachable'
end
