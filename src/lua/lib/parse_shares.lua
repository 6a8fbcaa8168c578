-- import share_list

-- Returns the holders of a share list that have not expired: {token, permits, limit, remaining ms, fence, slot, line} each,
-- with the slot as "/3" or "". Returns nil if the value is anything else, which counts as an exclusive lease.
local function parse_shares(value, now)
  if not is_share_list(value) then return nil end
  local holders, now_ms, from = {}, math.floor(now / 1000), #LIST_HEADER + 1
  repeat
    local to = string.find(value, '\n', from, true)
    local token, permits, limit, expiry, fence, slot =
      string.match(value, '^(%x+%.%x+%+(%d*)[r/](%d*)) (%d+) (%d+)(/?%d*) %d+ ', from)
    if not to or not token then return nil end
    local remaining = expiry - now_ms
    if remaining >= 0 then
      holders[#holders + 1] = {
        token = token, permits = permits == '' and 1 or permits + 0, limit = limit == '' and 256 or limit + 0,
        remaining = remaining, fence = fence, slot = slot, line = string.sub(value, from, to)}
    end
    from = to + 1
  until from > #value
  return holders
end
