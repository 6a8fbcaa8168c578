-- import share_of, slots, totals

-- Deletes the token's share, which has this "fence[/slot]".
local function remove_share(lease, token, grant)
  -- This comes first: a server without memory refuses HSET, unless the script has written something before.
  must('HDEL', key, token, grant)
  local permits, limit = share_of(token)
  lease.holders, lease.permits = lease.holders - 1, lease.permits - permits
  if limit == lease.limit then lease.at_limit = lease.at_limit - 1 end
  if lease.at_limit == 0 then lease.earliest = math.min(lease.earliest, math.floor(lease.now / 1000) - 1) end
  local slash = string.find(grant, '/', 1, true)
  if not slash then return save_totals(lease) end
  local slot = string.sub(grant, slash + 1) + 0
  local number, field = find_block(lease.full, slot)
  local _, block, full = change_slot(lease.full, number, must('HGET', key, field), slot)
  lease.full = full
  save_totals(lease, field, block)
end
