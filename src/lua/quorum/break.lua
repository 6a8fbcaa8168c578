-- Takes a lease at one server of a quorum away from its holder, whose next renewal must not restore it.
--
-- `target` is 'all', or 'force' for a lock of another library too. The replies are those of common/break.lua.

-- include lib/lease.lua
-- include lib/meta.lua
-- include lib/ending.lua
-- include lib/foreign.lua
-- include lib/announce.lua

local target, retention_ms, not_after_us, request_id = unpack(ARGV)
retention_ms = tonumber(retention_ms)

local now_us = server_time_us()
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end

local owner = redis.call('GET', key)
if parse_meta(redis.pcall('GET', meta_key)).is_newer then
  if target ~= 'force' then return {'newer_format', request_id} end
  redis.call('DEL', meta_key)
  if not owner then
    announce_free()
    return {'broken', request_id}
  end
end
if not owner then return {'not_held', request_id} end
if not has_size_of_lock(owner) then return {'wrong_size', #owner, request_id} end
local remaining_ms = redis.call('PTTL', key)
if target ~= 'force' and not is_our_token(owner) then return {'foreign', remaining_ms, request_id} end

-- Without the mark, the holder would restore its key. So a refusal is repeated with redis.call, which ends the script.
local unwritten = revoke_token(owner, retention_ms)
if unwritten then redis.call('SET', meta_key, unwritten, 'KEEPTTL') end
redis.call('DEL', key)
announce_free()
-- The mark in meta must last for as long as the holder may renew.
expire_meta(owner, remaining_ms, retention_ms)
return {'broken', request_id}
