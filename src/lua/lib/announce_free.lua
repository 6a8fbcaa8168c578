-- Tells a quorum's waiters how many they are. Each asks after a random backoff, which grows with that.
-- Returns whether there are any.
local function announce_free()
  local channel = 'redlease:notify:free:' .. key
  local numsub = call('PUBSUB', 'NUMSUB', channel)
  if numsub.err or numsub[2] == 0 then return false end
  call('PUBLISH', channel, numsub[2])
  return true
end
