-- The rule of admission: all permits fit into the lowest limit, and there are at most 256 holders.
-- Adds the holders to a request one by one, and returns the first that breaks the rule; nil if the request fits.
local function first_conflict(holders, permits, limit)
  for count = 1, #holders do
    local holder = holders[count]
    permits = permits + holder.permits
    if holder.limit < limit then limit = holder.limit end
    if permits > limit or count >= 256 then return holder end
  end
  return nil
end
