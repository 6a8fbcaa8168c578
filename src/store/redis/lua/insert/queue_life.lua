-- How long queue and seen live after a waiter's request, in ms. A Client's waiter is alive for up to 15 s after it.
local queue_life = string.format('%.0f', math.max(retention + 0, tonumber(lifetime) or 0, 15000))
