-- Takes a lease at one server of a quorum away from its holder, whose next renewal must not restore it.
--
-- `target` is 'all', or 'force' for a lock of another library too. The replies are those of common/break.lua.

-- include lib/lease.lua
-- include lib/meta.lua
-- include lib/ending.lua
-- include lib/foreign.lua
-- include lib/announce.lua

local target, retention_ms, request_id = unpack(ARGV)
retention_ms = tonumber(retention_ms)

local owner = redis.call('GET', key)
if not owner then return {'not_held', request_id} end
if not has_size_of_lock(owner) then return {'wrong_size', #owner, request_id} end
local remaining_ms = redis.call('PTTL', key)
if target ~= 'force' and not is_our_token(owner) then return {'foreign', remaining_ms, request_id} end

revoke_token(owner, retention_ms)
redis.call('DEL', key)
announce_free()
-- The mark in meta must last for as long as the holder may renew.
expire_meta(owner, remaining_ms, retention_ms)
return {'broken', request_id}
