-- Marks the token as given back, so that a request of it that is still on its way does nothing. Needs token and retention.
local meta = call('GET', meta_key)
if type(meta) == 'table' then meta = false end
-- insert remembered
if mark ~= '-' then
  local spent = (old_fence == '' and '0' or old_fence) .. ' ' .. token .. ' ' .. (since or '0') .. '-'
  if since then
    call('SET', meta_key, spent .. string.sub(meta, since_at + #since + 1), 'KEEPTTL')
  elseif meta then
    call('SET', meta_key, spent, 'KEEPTTL')
  else
    call('SET', meta_key, spent, 'PX', retention)
  end
end
