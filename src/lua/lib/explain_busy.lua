-- import first_conflict

-- Returns the ms until enough holders have expired for the request, and for the waiter ahead that is `blocked`, if any;
-- the holder with the lowest limit; and for shares {holders, permits, that limit}.
local function explain_busy(holders, request, blocked)
  if #holders == 0 then return 0, '' end
  local by_expiry, permits, binding = {}, 0, holders[1]
  for index, holder in ipairs(holders) do
    by_expiry[index], permits = holder, permits + holder.permits
    if holder.limit < binding.limit then binding = holder end
  end
  table.sort(by_expiry, function(one, other) return one.remaining > other.remaining end)
  local remaining = 0
  for _, waiter in ipairs({request, blocked}) do
    local conflict = first_conflict(by_expiry, waiter.permits, waiter.limit)
    if conflict then remaining = math.max(remaining, math.floor(conflict.remaining)) end
  end
  local who = ' ' .. (binding.who or string.match(binding.line, '^%S+ %S+ %S+ %S+ (.*)\n'))
  if binding.kind == 'exclusive' then return remaining, who end
  return remaining, who, {#holders, permits, binding.limit}
end
