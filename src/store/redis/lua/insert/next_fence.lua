-- The next fencing token is higher than the last one and than the floor, and no lower than the clock, which counts
-- seconds * 2^20 + microseconds.
-- Needs meta, seconds, now and floor.
local clock = now + seconds * (1048576 - 1000000)
local fence = clock
local last = meta and string.match(meta, '^%d+')
-- tonumber would parse it twice.
last = last and last + 0
if last and last >= fence then fence = last + 1 end
if floor ~= '0' and floor + 1 > fence then fence = floor + 1 end
-- %d is faster than %.0f. In two parts, since %d holds only 31 bits on servers with 32.
local low = fence % 10000000
local fence_text = string.format('%d%07d', (fence - low) / 10000000, low)
