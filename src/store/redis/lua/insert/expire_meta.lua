-- The lease of this token ends in `ends_in` ms. Meta expires `retention` after that, or after the clock has reached its
-- fence, whichever is later. So a fence made from the clock alone is higher. If a command is refused, meta lives longer.
local record = call('GET', meta_key)
local digits = type(record) == 'string' and string.match(record, '^%d+')
if digits and string.find(record, ' ' .. token .. ' ', 1, true) == #digits + 1 then
  local wall = call('TIME')
  if not wall.err then
    local last_fence = digits + 0
    local fraction = last_fence % 1048576
    local ahead = ((last_fence - fraction) / 1048576 - wall[1]) * 1000 + (fraction - wall[2]) / 1000
    local delay = ahead > ends_in and math.ceil(ahead) or ends_in
    -- For the shortcut in release.lua.
    if ends_in > 0 and ahead > 0 and retention + delay > 43100000 then delay = delay + 43200000 end
    call('PEXPIRE', meta_key, delay > 0 and string.format('%.0f', retention + delay) or retention)
  end
end
