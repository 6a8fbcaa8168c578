-- Finds a token's line in a share list without parsing the others. Returns nil if there is none, or if it has expired.
-- Else {remaining ms, grant = "fence[/slot]", from, to}; the last two are the positions of the spaces around its expiry.
local function find_share(list, token, now)
  local _, from = string.find(list, '\n' .. token .. ' ', 1, true)
  if not from then return nil end
  local expiry, to, grant = string.match(list, '^ (%d+)() ([%d/]+) ', from)
  local remaining = expiry and expiry - math.floor(now / 1000)
  if not remaining or remaining < 0 then return nil end
  return {remaining = remaining, grant = grant, from = from, to = to}
end
