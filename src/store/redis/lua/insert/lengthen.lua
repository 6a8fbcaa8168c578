-- What the server keeps is never shortened. A key that somebody made persist gets its expiry back.
-- The expiry is written even if it stays the same: WAIT counts only what its own connection has written.
local remaining = call('PTTL', key)
if type(remaining) == 'table' then return {REFUSED, 'PTTL', remaining.err, key} end
local set = call('PEXPIRE', key, remaining < ttl + 0 and ttl or remaining)
if type(set) == 'table' then return {REFUSED, 'PEXPIRE', set.err, key} end
if meta_key then
  -- Meta is written only when it has less than 6 hours to spare: see remember_for.
  local meta_life, needed = call('PTTL', meta_key), ttl + retention
  if type(meta_life) == 'number' and meta_life >= 0 and meta_life < needed + 21600000 then
    call('PEXPIRE', meta_key, string.format('%.0f', needed + 43200000))
  end
end
