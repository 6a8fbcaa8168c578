-- Lengthens a lease at one server of a quorum. If the server does not have the lease, it puts it back with its fence,
-- unless it has granted it to another client since. That client may have got no majority. So the reply names the fence
-- of that grant. Once a majority has confirmed the lease, the caller asks again with that fence. After yet another
-- grant, the lease is not put back.
--
-- KEYS: lease, meta
-- ARGV: token, ttl in ms, fence (0: do not put it back), not-after in server microseconds, "host:pid label",
--   ms since the grant, "1" if the lease may have a min_hold, retention in ms
-- Replies: 1 renewed; 2 put back; 0 gone; -1 taken; {0, now} gone, and too late to be put back;
--   {0, now, fence} gone, and another was granted it since, with this fence; {-2, command, error, key} the server
--   refused a command
local REFUSED = -2
local call = redis.pcall
local key, meta_key, token, ttl, its_fence = KEYS[1], KEYS[2], ARGV[1], ARGV[2], ARGV[3]
local retention = ARGV[8]

local holder = call('GET', key)
if holder == token then
  if ARGV[7] == '1' then
    local meta = call('GET', meta_key)
    if type(meta) == 'table' then return {REFUSED, 'GET', meta.err, meta_key} end
    -- insert remembered
    -- It was released, and stands only for its min_hold.
    if mark == '-' then return 0 end
  end
  -- insert lengthen
  return 1
end
if type(holder) == 'table' then return {REFUSED, 'GET', holder.err, key} end
if holder then return -1 end
if its_fence == '0' then return 0 end
local meta = call('GET', meta_key)
if type(meta) == 'table' then return {REFUSED, 'GET', meta.err, meta_key} end
-- insert remembered
if mark == '-' then return 0 end
-- insert server_time
if now > ARGV[4] + 0 then return {0, now_text} end
local fence = its_fence + 0
if (tonumber(old_fence) or 0) > fence then return {0, now_text, old_fence} end
-- A min_hold counts from the grant, not from now.
now_text = string.format('%.0f', now - ARGV[6] * 1000)
local clock, granted_ttl = seconds * 1048576, ttl
-- insert remember_for
local stored = call('SET', meta_key, its_fence .. ' ' .. token .. ' ' .. now_text .. ' ' .. ARGV[5], 'PX', remember_for)
if stored.err then return {REFUSED, 'SET', stored.err, meta_key} end
local set = call('SET', key, token, 'NX', 'PX', ttl)
if not set then return -1 end
if set.err then return {REFUSED, 'SET', set.err, key} end
return 2
