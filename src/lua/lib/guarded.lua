-- The request and the reply of the scripts in ../data.
--
-- From first_key on, KEYS has the key and the meta key of each lease, and the keys of the commands. From first_argument
-- on, ARGV has the number of leases, the number of watched keys, 'bulk' or '', the owner token and the fence of each
-- lease, and each command as its number of words and those words. The watched keys are the first of the commands'.
--
-- An outcome is an array of a word, a note, and values that depend on the word. The note is empty in a record.
local lease_count, watched_count = args[first_argument] + 0, args[first_argument + 1] + 0
local first_data_key, first_command = first_key + 2 * lease_count, first_argument + 3 + 2 * lease_count
-- Larger replies must not travel on the connection that all calls share. The client then asks on another one.
local max_size = args[first_argument + 2] == 'bulk' and math.huge or 65536
