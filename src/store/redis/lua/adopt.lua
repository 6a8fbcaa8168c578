-- Renews a lease whose token another process handed on, and reports its fence.
--
-- KEYS: lease, meta. ARGV: token, ttl in ms, retention in ms
-- Replies: {1, fence} renewed; {0} gone; {-1} taken; {-2, command, error, key} the server refused a command;
--   {-3} there is no higher fence
local REFUSED, NO_FENCE = -2, -3
local call = redis.pcall
local key, meta_key, token, ttl, retention = KEYS[1], KEYS[2], ARGV[1], ARGV[2], ARGV[3]

local holder = call('GET', key)
if type(holder) == 'table' then return {REFUSED, 'GET', holder.err, key} end
if not holder then return {0} end
if holder ~= token then return {-1} end
local meta = call('GET', meta_key)
if type(meta) == 'table' then return {REFUSED, 'GET', meta.err, meta_key} end
-- insert remembered
-- It was given back, and stands only for its min_hold.
if mark == '-' then return {0} end
-- insert server_time
-- insert lengthen
if since then return {1, old_fence} end

-- Meta was lost: the lease gets a new fence.
local floor, who = '0', ''
-- insert next_fence
-- insert remember_fence
return {1, fence_text}
