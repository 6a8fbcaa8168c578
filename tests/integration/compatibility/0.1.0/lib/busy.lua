-- The STATE in a busy reply, which says why the caller has not got the name.

-- Describes an exclusive holder for a busy reply. The client reads the holder's name from meta.
local function held_by(owner)
  local remaining_ms = redis.call('PTTL', key)
  local meta = redis.pcall('GET', meta_key)
  if type(meta) ~= 'string' then meta = '' end
  return {'held', remaining_ms, shortened(owner), meta}
end

-- Describes a name that nobody holds for a busy reply, given the reason why it was not granted.
local function not_granted_because(reason)
  if reason ~= 'newer_format' then return {'free'} end
  local remaining_ms = redis.call('PTTL', meta_key)
  return {'newer_format', remaining_ms}
end
