-- What happens to meta and the key when a lease ends.

-- Lets meta expire one retention after the lease, which ends in ends_in_ms, or one retention after the clock has
-- reached its fence, if that is later. Nothing changes if `token` is given and meta describes another grant.
-- Refusals are ignored, since the lease has been released already and meta only lives longer.
local function expire_meta(token, ends_in_ms, retention_ms)
  local text = redis.pcall('GET', meta_key)
  local meta = parse_meta(text, token)
  if type(text) ~= 'string' or meta.is_newer or (token and not meta.granted_us) then return end
  local has_time, now_us = pcall(server_time_us)
  if not has_time then return end
  local needed_ms = math.max(ends_in_ms, ms_until_fence(meta.fence, now_us))
  redis.pcall('PEXPIRE', meta_key, digits(needed_ms + retention_ms))
end

-- Marks a token as revoked in meta, and keeps the last fence. The mark is written even if the token was never granted.
-- If the server refuses that, this returns the text that meta should have got.
local function revoke_token(token, retention_ms)
  local text = redis.pcall('GET', meta_key)
  local meta = parse_meta(text, token)
  if meta.is_revoked then return end
  local revoked = 'v1 ' .. digits(meta.fence) .. ' ' .. token .. ' ' .. digits(meta.granted_us or 0) .. '-'
  revoked = revoked .. (meta.holder_name or '')
  local expiry = type(text) == 'string' and {'KEEPTTL'} or {'PX', digits(retention_ms)}
  if not is_error(redis.pcall('SET', meta_key, revoked, unpack(expiry))) then return end

  -- A full server refuses SET only as a script's first write. PEXPIRE counts as one, even if meta is missing.
  local remaining_ms = tonumber(redis.pcall('PTTL', meta_key))
  if remaining_ms then redis.pcall('PEXPIRE', meta_key, digits(math.max(remaining_ms, retention_ms))) end
  if is_error(redis.pcall('SET', meta_key, revoked, unpack(expiry))) then return revoked end
end

-- Lets the key expire min_hold_ms after its grant, and returns in how many ms that is. If that time has passed, it
-- changes nothing and returns nil. If meta has lost the time of the grant, the min_hold counts from now.
local function keep_for_min_hold(granted_us, min_hold_ms)
  if min_hold_ms == 0 then return nil end
  local now_us = server_time_us()
  local held_ms = math.max(0, now_us - (granted_us or now_us)) / 1000
  local remaining_ms = math.ceil(min_hold_ms - held_ms)
  if remaining_ms <= 0 then return nil end
  redis.call('PEXPIRE', key, digits(remaining_ms))
  return remaining_ms
end
