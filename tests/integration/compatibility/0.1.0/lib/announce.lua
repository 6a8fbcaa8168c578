-- Telling the waiters of a quorum, which has no queue, that a lease is free.

-- Publishes how many waiters there are. Each of them asks after a random backoff, which grows with that number.
-- Returns whether there are any.
local function announce_free()
  local channel = 'redlease:notify:free:' .. key
  local subscribers = redis.pcall('PUBSUB', 'NUMSUB', channel)[2] or 0
  if subscribers == 0 then return false end
  redis.pcall('PUBLISH', channel, subscribers)
  return true
end
