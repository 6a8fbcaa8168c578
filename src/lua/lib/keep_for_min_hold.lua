-- import server_time

-- Lets the key expire `min_hold` ms after the grant, which was at `since` (nil: unknown, so now).
-- Returns in how many ms that is; nil if the time is over and nothing was done.
local function keep_for_min_hold(since, min_hold)
  local now, minimum = server_time(), min_hold * 1000
  local left = math.ceil(math.min(minimum, (since or now) + minimum - now) / 1000)
  if left <= 0 then return nil end
  must('PEXPIRE', key, left)
  return left
end
