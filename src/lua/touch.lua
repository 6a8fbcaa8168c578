-- Writes the expiry of a lease again, unchanged: WAIT counts only what its own connection has written.
--
-- KEYS: lease. ARGV: token
-- Replies: ms left of the lease or share; -1 it never expires; -2 it is not the caller's
local key, token = keys[1], args[1]
-- import read_key, server_time, parse_share
local value, _, share = read_key(token)
local share_left = share and parse_share(share, (server_time()))
if value ~= token and (not share or share_left < 0) then return -2 end
local left = must('PTTL', key)
if left > 0 then must('PEXPIRE', key, left) end
if left < 0 and share then must('HSET', key, token, share) end
if left < 0 and not share then must('SET', key, value) end
return share_left or left
