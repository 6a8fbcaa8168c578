-- Returns the ms that a share has left, which are negative once it has expired, and its "fence[/slot]".
local function parse_share(share, now)
  local space = string.find(share, ' ', 1, true)
  return string.sub(share, 1, space) - (now - now % 1000) / 1000, string.sub(share, space + 1)
end
