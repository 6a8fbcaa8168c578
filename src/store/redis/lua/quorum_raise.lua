-- Raises the fence at one server of a quorum, if the lease is still the caller's there. Without that condition two
-- holders could get one fence.
--
-- KEYS: lease, meta. ARGV: token, fence
-- Replies: {1, fence} the fence stored now; {0} gone; {-1} taken; {-2, command, error, key} the server refused a command
local REFUSED = -2
local call = redis.pcall
local key, meta_key, token, wanted = KEYS[1], KEYS[2], ARGV[1], ARGV[2]

local holder = call('GET', key)
if type(holder) == 'table' then return {REFUSED, 'GET', holder.err, key} end
if holder ~= token then return {holder and -1 or 0} end
local meta = call('GET', meta_key)
if type(meta) == 'table' then return {REFUSED, 'GET', meta.err, meta_key} end
local old_fence = string.match(meta or '', '^%d+')
if not old_fence then return {0} end
if tonumber(old_fence) >= wanted + 0 then return {1, old_fence} end
-- The clock needs longer to reach the higher fence.
local meta_life = call('PTTL', meta_key)
if type(meta_life) == 'table' then return {REFUSED, 'PTTL', meta_life.err, meta_key} end
meta_life = string.format('%.0f', math.max(meta_life, 43200000) + (wanted - old_fence) / 1048.576)
local set = call('SET', meta_key, wanted .. string.sub(meta, #old_fence + 1), 'PX', meta_life)
if set.err then return {REFUSED, 'SET', set.err, meta_key} end
return {1, wanted}
