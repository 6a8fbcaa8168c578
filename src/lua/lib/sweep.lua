-- import list_shares, remove_share

-- Removes the shares that have expired, counts the others anew, and lets the key end with the last of them. Renewals
-- leave the totals alone, so this also runs about once in each ttl while nothing expires.
local function sweep(lease)
  local shares, shortest, longest = list_shares(lease.now), 86400000, 0
  for _, each in ipairs(shares) do
    if each.remaining < 0 then remove_share(lease, each.token, each.grant) end
  end
  lease.holders, lease.permits = 0, 0
  for _, each in ipairs(shares) do
    if each.remaining >= 0 then
      count_holder(lease, share_of(each.token))
      shortest, longest = math.min(shortest, each.remaining), math.max(longest, each.remaining)
    end
  end
  lease.earliest = math.floor(lease.now / 1000) + shortest
  -- A key without shares must outlast this script, which may write new ones.
  if lease.holders > 0 then must('PEXPIRE', key, string.format('%d', longest + 1)) end
  save_totals(lease)
end
