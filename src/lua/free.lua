-- Releases a lease or a share, and admits nobody: for when only its own key can be reached.
--
-- KEYS: lease. ARGV: token
-- Replies: 1 released; 0 gone; -1 taken
local key, token = KEYS[1], ARGV[1]
local value = must('GET', key)
if value == token then return must('DEL', key) end
-- import read_lease, index_of, shrink_key
local lease = read_lease(value)
local index = lease and index_of(lease.holders, 'token', token)
if not index then return value and -1 or 0 end
table.remove(lease.holders, index)
shrink_key(lease)
return 1
