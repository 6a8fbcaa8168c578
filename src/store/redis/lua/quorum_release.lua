-- Gives a lease back at one server of a quorum.
--
-- KEYS: lease, meta
-- ARGV: token; "1" if an earlier request of this token may still be on its way; "1" to tell those who wait;
--   retention in ms; min_hold in ms ("": none)
-- Replies: 1 released; 2 released, and announced to waiters;
--   3 released before, and stands only for its min_hold; 0 gone; -1 taken;
--   {-2, command, error, key} the server refused a command
local REFUSED = -2
local call = redis.pcall
local key, meta_key, token, retention, min_hold = KEYS[1], KEYS[2], ARGV[1], ARGV[4], tonumber(ARGV[5])

local holder = call('GET', key)
if type(holder) == 'table' then return {REFUSED, 'GET', holder.err, key} end
if holder and holder ~= token then return -1 end
local hold_for = 0
if holder and (min_hold or ARGV[2] == '1') then
  local meta = call('GET', meta_key)
  if type(meta) == 'table' then meta = false end
  -- insert remembered
  if mark == '-' then return 3 end
  if min_hold then
    -- insert server_time
    hold_for = math.min(min_hold, math.ceil(min_hold - (now - (since or now)) / 1000))
  end
end
if hold_for > 0 then
  local set = call('PEXPIRE', key, hold_for)
  if type(set) == 'table' then return {REFUSED, 'PEXPIRE', set.err, key} end
end
if ARGV[2] == '1' or hold_for > 0 then
  -- insert spend_token
end
local ends_in = hold_for > 0 and hold_for or 0
-- insert expire_meta
if not holder then return 0 end
if hold_for > 0 then return 1 end
if ARGV[3] == '1' then
  -- insert free_key
  if not waiting.err and waiting[2] > 0 then return 2 end
else
  local deleted = call('DEL', key)
  if type(deleted) == 'table' then return {REFUSED, 'DEL', deleted.err, key} end
end
return 1
