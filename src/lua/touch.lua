-- Writes the expiry of a lease again, unchanged: WAIT counts only what its own connection has written.
--
-- KEYS: lease. ARGV: token
-- Replies: ms left of the lease or share; -1 it never expires; -2 it is not the caller's
local key, token = KEYS[1], ARGV[1]
local value, share = must('GET', key), nil
if value ~= token then
  -- import share_list, find_share
  local time = must('TIME')
  share = is_share_list(value) and find_share(value, token, time[1] * 1000000 + time[2])
  if not share then return -2 end
end
local left = must('PTTL', key)
if left > 0 then must('PEXPIRE', key, left) end
if left < 0 then must('SET', key, value) end
return share and share.remaining or left
