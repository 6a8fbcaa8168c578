-- Tells the first waiters to ask, since the key ends sooner than they know. More than one, since the first may leave or
-- die before that; no more than three, however many wait. Returns false if PUBLISH is refused.
local function hint_waiters()
  local notified = 0
  for _, entry in ipairs(call('ZRANGE', queue_key, 0, 15)) do
    local waiter, channel_id = string.match(entry, '^(%S+) %d+ %d+ %d+ (%S+)')
    local receivers = waiter and channel_id ~= '-' and call('PUBLISH', 'redlease:notify:' .. channel_id, waiter) or 0
    if type(receivers) == 'table' then return false end
    notified = notified + receivers
    if notified > 2 then break end
  end
  return true
end
