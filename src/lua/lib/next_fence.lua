-- The next fence is higher than the last one and than the floor, and no lower than the clock, which counts
-- seconds * 2^20 + microseconds. `previous`: a text that begins with the last fence, such as meta, or false.
-- Returns the fence as text, and its lead over the clock. If there is none, the script ends with the reply {-3}.
local function next_fence(previous, floor, now)
  local clock = now + (now - now % 1000000) / 1000000 * (1048576 - 1000000)
  local fence = clock
  local last = previous and string.match(previous, '^%d+')
  -- tonumber would parse it twice.
  last = last and last + 0
  if last and last >= fence then fence = last + 1 end
  if floor ~= '0' and floor + 1 > fence then fence = floor + 1 end
  -- Numbers above 2^53 are no longer exact.
  if fence > 2^53 - 2 then error({-3}) end
  -- %d is faster than %.0f. In two parts, since %d holds only 31 bits on servers with 32.
  local low = fence % 10000000
  return string.format('%d%07d', (fence - low) / 10000000, low), fence - clock
end
