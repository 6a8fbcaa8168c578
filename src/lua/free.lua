-- Releases a lease or a share, and admits nobody: for when only its own key can be reached.
--
-- KEYS: lease. ARGV: token
-- Replies: 1 released; 0 gone; -1 taken
local key, token = keys[1], args[1]
-- import read_key, loss_of
local value, totals, share = read_key(token)
if value == token then return must('DEL', key) end
if not share then return loss_of(token, value, totals) end
-- import server_time, open_lease
local lease, was_held = open_lease(totals, token, share, nil, server_time())
if lease.holders == 0 then must('DEL', key) end
return was_held and 1 or 0
