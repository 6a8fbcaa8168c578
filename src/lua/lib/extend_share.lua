-- import extend_key, find_share

-- Lets a share last for at least `ttl` ms. Returns its "fence[/slot]"; nil if the token has none.
local function extend_share(list, token, ttl, retention, now)
  local share = find_share(list, token, now)
  if not share then return nil end
  local now_ms, key_ttl = math.floor(now / 1000), ttl + 0
  if must('PTTL', key) < 0 then
    -- Somebody made the key persist. Its new expiry must not end the other shares.
    for expiry in string.gmatch(list, '\n%S+ (%d+)') do key_ttl = math.max(key_ttl, expiry - now_ms) end
  end
  -- This comes first: a server without memory refuses SET, unless the script has written something before.
  extend_key(string.format('%.0f', key_ttl), retention)
  local expiry = string.format('%.0f', now_ms + math.max(share.remaining, ttl + 0))
  must('SET', key, string.sub(list, 1, share.from) .. expiry .. string.sub(list, share.to), 'XX', 'KEEPTTL')
  return share.grant
end
