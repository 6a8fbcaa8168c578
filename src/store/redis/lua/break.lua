-- Takes a lease from whoever holds it and grants it to the next waiter.
--
-- KEYS: lease, meta, queue, seen. ARGV: retention in ms
-- Replies: 1 removed; 2 removed, and a waiter could not be notified; 0 nothing was there; {-4, bytes} the value is no owner
--   token; {-2, command, error, key} the server refused a command
local REFUSED, NO_TOKEN = -2, -4
local call = redis.pcall
local key, meta_key, queue_key, seen_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local retention = ARGV[1]

local token = call('GET', key)
if type(token) == 'table' then return {REFUSED, 'GET', token.err, key} end
if not token then return 0 end
if #token == 0 or #token > 256 then return {NO_TOKEN, #token} end
local meta, seconds, now, now_text
local asker = false
-- insert hand_over
if not next_holder then
  local deleted = call('DEL', key)
  if type(deleted) == 'table' then return {REFUSED, 'DEL', deleted.err, key} end
  local ends_in = 0
  -- insert expire_meta
end
return notify_failed and 2 or 1
