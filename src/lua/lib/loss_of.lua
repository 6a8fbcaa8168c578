-- Why the token holds nothing, by the result of read_key: 0 it is gone; -1 the name is taken. Other shares do not take a
-- name from a share.
local function loss_of(token, value, totals)
  if not value or totals and string.find(token, '+', 1, true) then return 0 end
  return -1
end
