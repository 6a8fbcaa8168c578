-- import parse_share, covering_ttl, to_text, extend_key

-- Lets the token's share last for at least `ttl` ms. Returns its "fence[/slot]"; nil if it has expired.
local function extend_share(token, share, ttl, retention, now)
  local remaining, grant = parse_share(share, now)
  if remaining < 0 then return nil end
  -- This comes first: a server without memory refuses HSET, unless the script has written something before.
  must('PEXPIRE', key, covering_ttl(ttl + 0))
  must('HSET', key, token, to_text(math.floor(now / 1000) + math.max(remaining, ttl + 0)) .. ' ' .. grant)
  extend_meta(ttl, retention)
  return grant
end
