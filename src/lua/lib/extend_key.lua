-- Keeps meta alive for a lease of this ttl, unless `retention` is nil. Meta is written only when it has less than 6 hours
-- to spare: see write_meta.
local function extend_meta(ttl, retention)
  if not retention then return end
  local meta_life, needed = call('PTTL', meta_key), ttl + retention
  if type(meta_life) == 'number' and meta_life >= 0 and meta_life < needed + 21600000 then
    call('PEXPIRE', meta_key, string.format('%.0f', needed + 43200000))
  end
end

-- Lets an exclusive lease last for at least `ttl` ms. A key that somebody made persist gets an expiry again.
local function extend_key(ttl, retention)
  local remaining = must('PTTL', key)
  -- The expiry is written even if it stays the same: WAIT counts only what its own connection has written.
  must('PEXPIRE', key, remaining < ttl + 0 and ttl or remaining)
  extend_meta(ttl, retention)
end
