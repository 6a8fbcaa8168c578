-- While a name has shares, its value is this header and a line for each holder, oldest first:
--   "token expiry fence[/slot] since host:pid label"
-- Expiry is its last millisecond and since the microsecond of its grant, both by the server's clock.
local LIST_HEADER = 'redlease:shares:1\n'

local function is_share_list(value)
  return value and string.sub(value, 1, #LIST_HEADER) == LIST_HEADER
end
