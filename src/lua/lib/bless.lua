-- Protecting a lease from eviction, which Redis can do from 8.12 on.

-- Call this after the lease's key has been written. It stays protected until it is deleted or expires. The permission
-- is checked first, since the server would log each refusal.
local function bless_key()
  if (redis.REDIS_VERSION_NUM or 0) < 0x080c00 then return end
  local is_known, is_allowed = pcall(redis.acl_check_cmd, 'BLESS', 'SET', key, 'NO-EVICT')
  if is_known and is_allowed then
    redis.set_repl(redis.REPL_NONE)  -- a replica that does not know BLESS would drop the whole grant, yet confirm it
    redis.pcall('BLESS', 'SET', key, 'NO-EVICT')
    redis.set_repl(redis.REPL_ALL)
  end
end
