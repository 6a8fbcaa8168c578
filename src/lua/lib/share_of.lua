-- Returns what a token asks for: permits, limit and kind. base/share.hpp has the same rules.
local function share_of(token)
  -- The random part of our tokens has 49 characters, with a dot after the first 16.
  if string.find(token, '.', 1, true) == 17 then
    local permits, limit = string.match(token, '^%+(%d+)/(%d+)$', 50)
    if not permits and string.sub(token, 50) == '+r' then return 1, 1000000, 'reader' end
    permits, limit = (permits or 0) + 0, (limit or 0) + 0
    if permits >= 1 and permits <= limit and limit <= 1000000 then return permits, limit, 'semaphore' end
  end
  return 1, 1, 'exclusive'
end
