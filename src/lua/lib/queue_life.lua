-- How long queue and seen live after a waiter's request, in ms. A Client's waiter is alive for up to 15 s after it.
local function queue_life(lifetime, retention)
  return string.format('%.0f', math.max(retention + 0, lifetime + 0, 15000))
end
