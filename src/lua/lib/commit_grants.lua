-- import next_fence, write_meta, write_holders

-- Gives the holders from position `first` on their fences and slots. Writes meta, then the key. Returns as write_holders.
local function commit_grants(lease, first, meta)
  local holders, taken, slot = lease.holders, {}, 0
  for index = 1, first - 1 do taken[holders[index].slot] = true end
  local fence, lead = meta, 0
  -- If meta was lost, the newest holder has the highest fence that is known.
  if not meta and first > 1 then fence = holders[first - 1].fence end
  for index = first, #holders do
    local holder = holders[index]
    fence, lead = next_fence(fence, holder.floor, lease.now)
    holder.fence, holder.slot = fence, ''
    if holder.kind == 'semaphore' and holder.permits == 1 then
      repeat holder.slot, slot = string.format('/%d', slot), slot + 1 until not taken[holder.slot]
    end
  end
  local newest, ttl = holders[#holders], longest_ttl(holders)
  write_meta(fence, lead, newest.token, lease.now_text, newest.who, ttl, lease.retention)
  return write_holders(lease, ttl)
end
