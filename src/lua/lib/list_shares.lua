-- import parse_share

-- Reads all shares, which takes linear time. Returns {token, remaining ms, grant, details} for each, in no order.
-- `details` is the field of its grant.
local function list_shares(now)
  local fields, values, shares = must('HGETALL', key), {}, {}
  for index = 1, #fields, 2 do values[fields[index]] = fields[index + 1] end
  for index = 1, #fields, 2 do
    if string.find(fields[index], '+', 1, true) then
      local remaining, grant = parse_share(fields[index + 1], now)
      shares[#shares + 1] = {token = fields[index], remaining = remaining, grant = grant, details = values[grant]}
    end
  end
  return shares
end
