-- The helper key meta, which describes the last grant of a name, and the fences that count on from it.
--
-- Meta is "v1 FENCE TOKEN GRANTED_US HOLDER". A "-" replaces the space before the holder once the token is revoked.
-- A revoked token has been released or broken, and a request of it that is still on its way must do nothing.

local FENCES_PER_SECOND = 2^20
local MAX_FENCE = 2^53 - 2  -- Lua counts exactly only up to 2^53

-- Parses any reply to a GET of meta. The result has the last fence, which is 0 if there is none. If the last grant went
-- to `token`, it also has granted_us, holder_name and is_revoked. A later format revokes every token, so that nothing
-- is granted and meta is not overwritten.
local function parse_meta(text, token)
  if type(text) ~= 'string' then return {fence = 0} end
  local fence, token_at = string.match(text, '^v1 (%d+) ?()')
  if not fence then
    local is_newer = string.find(text, '^v[2-9]') ~= nil
    return {fence = 0, is_newer = is_newer, is_revoked = is_newer}
  end
  fence = tonumber(fence)
  if not token or string.sub(text, token_at, token_at + #token) ~= token .. ' ' then return {fence = fence} end
  local granted_us, mark, holder_name = string.match(text, '^(%d+)([ -])(.*)', token_at + #token + 1)
  return {fence = fence, granted_us = tonumber(granted_us), holder_name = holder_name, is_revoked = mark == '-'}
end

-- Returns the fence that stands for a time of the server's clock.
local function clock_fence(time_us)
  local micros = time_us % 1000000
  return (time_us - micros) / 1000000 * FENCES_PER_SECOND + micros
end

-- Returns a fence above the last one and above the caller's floor, and no lower than the clock. The clock keeps fences
-- growing after meta has expired or was lost. Returns nil if there is no higher fence.
local function next_fence(last_fence, fence_floor, time_us)
  local fence = math.max(last_fence + 1, fence_floor + 1, clock_fence(time_us))
  if fence > MAX_FENCE then return nil end
  return fence
end

-- Returns how long the clock needs to reach a fence. Meta must last for that long, or the next fence could be lower.
local function ms_until_fence(fence, now_us)
  return math.max(0, math.ceil((fence - clock_fence(now_us)) / FENCES_PER_SECOND * 1000))
end

-- Records a grant, which has a fence, token, granted_us and holder_name, and whose key expires in key_ttl_ms.
-- Meta must outlive the key by the retention. It gets a second retention, so that few renewals need to extend it.
-- If min_meta_ttl_ms is given, meta lasts for at least that long.
local function write_meta(grant, key_ttl_ms, retention_ms, now_us, min_meta_ttl_ms)
  local text = string.format('v1 %.0f ', grant.fence) .. grant.token .. string.format(' %.0f ', grant.granted_us)
  local meta_ttl_ms = key_ttl_ms + 2 * retention_ms + ms_until_fence(grant.fence, now_us)
  if min_meta_ttl_ms then meta_ttl_ms = math.max(meta_ttl_ms, min_meta_ttl_ms) end
  redis.call('SET', meta_key, text .. grant.holder_name, 'PX', digits(meta_ttl_ms))
end

-- Issues the next fence for a request, and records it in meta. The lease's key is going to expire in key_ttl_ms.
-- A `request` is what the caller or a waiter asks for: it has a token, ttl_ms, fence_floor and holder_name.
-- `last_fence` saves reading meta, if the caller knows it. Returns the fence, or else nil and the reason.
local function issue_fence(request, key_ttl_ms, retention_ms, now_us, last_fence, min_meta_ttl_ms)
  if not last_fence then
    -- If meta has another type, the caller is told. A waiter is served by somebody else's request, so it is replaced.
    local text = redis.pcall('GET', meta_key)
    if is_error(text) and not request.entry then redis.call('GET', meta_key) end
    local meta = parse_meta(text)
    if meta.is_newer then return nil, 'newer_format' end
    last_fence = meta.fence
  end
  local fence = next_fence(last_fence, request.fence_floor, now_us)
  if not fence then return nil, 'no_fence_left' end
  local grant = {fence = fence, token = request.token, granted_us = now_us, holder_name = request.holder_name}
  write_meta(grant, key_ttl_ms, retention_ms, now_us, min_meta_ttl_ms)
  return fence
end
