-- Extending what a holder has already: an exclusive lease, and meta.

-- Lets an exclusive lease last for at least ttl_ms, by the same rules as renew.lua.
local function extend_key(ttl_ms)
  local remaining_ms = redis.call('PTTL', key)
  redis.call('PEXPIRE', key, digits(math.max(remaining_ms, ttl_ms)))
end

-- Lets meta outlive a lease that has just been extended to ttl_ms. A grant leaves one retention to spare, and meta is
-- written again only when half of that is used up. A refusal is ignored, since the lease itself does not need meta.
local function extend_meta(ttl_ms, retention_ms)
  local remaining_ms = tonumber(redis.pcall('PTTL', meta_key))
  if remaining_ms and remaining_ms >= 0 and remaining_ms < ttl_ms + 1.5 * retention_ms then
    redis.pcall('PEXPIRE', meta_key, digits(ttl_ms + 2 * retention_ms))
  end
end

-- Extends the exclusive lease that the request's token has already, and returns its fence. The reason is 'revoked' if
-- the token has been released. A lease that meta does not describe gets a new fence: either meta was lost, or the lease
-- was taken without a fence.
local function repeat_exclusive_grant(request, retention_ms, now_us)
  local meta = parse_meta(redis.call('GET', meta_key), request.token)
  if meta.is_revoked then return nil, 'revoked' end
  extend_key(request.ttl_ms)
  if not meta.granted_us then return issue_fence(request, request.ttl_ms, retention_ms, now_us, meta.fence) end
  extend_meta(request.ttl_ms, retention_ms)
  return meta.fence
end
