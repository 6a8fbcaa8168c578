-- Grants the lease to the first waiter that can be notified, or that will ask for it soon. Waiters that are dead or cannot
-- be reached are dropped from the queue, at most 512 in one call. The waiter's fence is in meta before the key holds its
-- token, and it is notified last.
--
-- Needs: token, whose own entry is dropped; asker, whose turn ends the search (false: nobody's does, and the key
-- still holds token); retention; now, now_text, seconds and meta, which are read here if now is nil and somebody waits.
-- Gives: next_holder and next_ttl, if a waiter got the lease; searched, unless 512 were dropped and more may wait;
-- notify_failed, if that waiter could not be notified.
local next_holder, next_ttl, searched, notify_failed
local seen_of, alive_until
for _ = 1, 512 do
  local first = call('ZPOPMIN', queue_key)
  local entry, arrival = first[1], first[2]
  if not entry then
    searched = true
    break
  end
  local waiter, granted_ttl, lifetime, floor, channel_id, who = string.match(entry, '^(%S+) (%d+) (%d+) (%d+) (%S+) (.*)$')
  if waiter == asker then
    searched = true
    break
  end
  if not now then
    meta = call('GET', meta_key)
    if type(meta) == 'table' then meta = false end
    local time = call('TIME')
    if time.err then
      -- insert requeue
      break
    end
    seconds = time[1] + 0
    now, now_text = seconds * 1000000 + time[2], time[1] .. string.format('%06d', time[2])
  end
  if waiter and waiter ~= token then
    local age = (now - arrival) / 1000
    local alive = age >= 0 and age <= lifetime + 0
    -- Who has asked again after a heartbeat has written down until when it is alive.
    if age < 0 or age >= lifetime / 4 then
      -- After a slot has moved, a waiter may have two entries. Both need the time that HDEL removes.
      if waiter ~= seen_of then
        seen_of, alive_until = waiter, tonumber(call('HGET', seen_key, waiter))
        call('HDEL', seen_key, waiter)
      end
      if alive_until then alive = alive_until >= now / 1000 end
    end
    local channel = 'redlease:inbox:' .. channel_id
    local numsub = alive and channel_id ~= '-' and call('PUBSUB', 'NUMSUB', channel)
    local subscribers = numsub and not numsub.err and numsub[2]
    if alive and subscribers ~= 0 then
      -- insert next_fence
      -- insert remember_for
      -- A waiter that has to ask for its lease does so within a heartbeat.
      local until_it_asks = string.format('%.0f', lifetime / 2)
      next_ttl = subscribers and granted_ttl or until_it_asks
      local set = fence <= 2^53 - 2 and
        call('SET', meta_key, fence_text .. ' ' .. waiter .. ' ' .. now_text .. ' ' .. who, 'PX', remember_for)
      if set and not set.err then set = call('SET', key, waiter, asker and 'NX' or 'XX', 'PX', next_ttl) end
      if not set or set.err then
        -- insert requeue
        searched = true
        break
      end
      if subscribers then
        if type(call('PUBLISH', channel, waiter .. ' ' .. fence_text .. ' ' .. now_text .. ' ' .. key)) ~= 'number' then
          next_ttl, notify_failed = until_it_asks, true
          call('PEXPIRE', key, next_ttl)
        end
      elseif channel_id ~= '-' then
        -- The server does not say whether anybody listens: this is a mere hint to ask.
        call('PUBLISH', channel, waiter)
        notify_failed = true
      end
      next_holder, searched = who, true
      break
    end
  end
end
