-- Changing when a share expires.

-- Lets a token's share expire in remaining_ms.
local function rewrite_share(token, grant, remaining_ms, now_us)
  -- The key's expiry comes first: a server whose memory is full refuses HSET only as a script's first write.
  redis.call('PEXPIRE', key, digits(covering_ttl_ms(remaining_ms)))
  redis.call('HSET', key, token, format_share(remaining_ms, grant, now_us))
end

-- Lets the token's share last for at least ttl_ms, and returns its GRANT. Returns nil if it has no live share.
local function extend_share(lease, token, ttl_ms, now_us)
  if not lease.own_share then return nil end
  local remaining_ms, grant = parse_share(lease.own_share, now_us)
  if remaining_ms < 0 then return nil end
  rewrite_share(token, grant, math.max(remaining_ms, ttl_ms), now_us)
  return grant
end
