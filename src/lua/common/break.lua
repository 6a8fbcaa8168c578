-- Takes a name of any kind away from its holders, and admits the next waiters.
--
-- `target` is 'all', 'force' (all, and a lock of another library too), or the fence of the one grant that is to end.
-- The replies are:
--   broken
--   not_held                there was no such holder
--   wrong_size, bytes       the value is too long or too short for a lock, so it may be data
--   foreign, remaining_ms   the value is not one of our tokens
--   newer_format            a later version has written meta, which only a forced break deletes
--   late, now_us            the client has given up, so nothing was done

-- include lib/lease.lua
-- include lib/meta.lua
-- include lib/bless.lua
-- include lib/ending.lua
-- include lib/foreign.lua
-- include lib/notify.lua
-- include lib/queue.lua
-- include lib/hand_over.lua
-- include lib/shares.lua
-- include lib/extend_share.lua
-- include lib/totals.lua
-- include lib/grant_share.lua
-- include lib/admit.lua
-- include lib/vacate.lua

local target, retention_ms, not_after_us, request_id = unpack(ARGV)
local target_fence = tonumber(target)
retention_ms = tonumber(retention_ms)

-- A break that comes after its caller has given up could remove a holder that the caller has never seen.
local now_us = server_time_us()
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end

local lease = read_lease('')
if not target_fence and parse_meta(redis.pcall('GET', meta_key)).is_newer then
  if target ~= 'force' then return {'newer_format', request_id} end
  redis.call('DEL', meta_key)
  if lease.type == 'none' then
    wake_first_waiters()
    return {'broken', request_id}
  end
end
if lease.type == 'none' then return {'not_held', request_id} end

if lease.type == 'shares' then
  local shares = list_shares(now_us)
  if not target_fence then
    -- The hash is replaced as a whole, like an exclusive lease. It may have outlived all its shares.
    pass_on({type = 'string', totals = empty_totals()}, nil, retention_ms, now_us)
    return {#shares > 0 and 'broken' or 'not_held', request_id}
  end
  for _, share in ipairs(shares) do
    local _, token, _, grant = unpack(share)
    if tonumber(string.match(grant, '^%d+')) == target_fence then
      lease = read_lease(token)
      open_totals(lease, token, now_us)
      pass_on(lease, token, retention_ms, now_us)
      return {'broken', request_id}
    end
  end
  return {'not_held', request_id}
end

-- Another library's hash or sorted set may as well be data. It is left alone, since GET ends the script with an error.
local owner = redis.call('GET', key)
if not has_size_of_lock(owner) then return {'wrong_size', #owner, request_id} end
if target ~= 'force' and not is_our_token(owner) then
  local remaining_ms = redis.call('PTTL', key)
  return {'foreign', remaining_ms, request_id}
end
if target_fence then
  local meta = parse_meta(redis.call('GET', meta_key), owner)
  if not meta.granted_us or meta.fence ~= target_fence then return {'not_held', request_id} end
end
lease.totals = empty_totals()
pass_on(lease, owner, retention_ms, now_us)
return {'broken', request_id}
