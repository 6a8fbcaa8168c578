-- Returns what a token asks for: permits, limit and kind. base/share.hpp has the same rules.
local function share_of(token)
  local dot, plus, suffix
  if #token > 49 then dot, plus, suffix = string.match(token, '^[0-9a-f]+()%.[0-9a-f]+()%+(.+)') end
  if dot == 17 and plus == 50 then
    if suffix == 'r' then return 1, 256, 'reader' end
    local permits, limit = string.match(suffix, '^(%d+)/(%d+)$')
    permits, limit = tonumber(permits or 0), tonumber(limit or 0)
    if permits >= 1 and permits <= limit and limit <= 1000000 then return permits, limit, 'semaphore' end
  end
  return 1, 1, 'exclusive'
end
