-- Returns the ttl, as text, with which the key covers its shares and one of `ttl` ms. If somebody made the key persist,
-- it gets the longest ttl that a share can have, and the next sweep corrects that.
local function covering_ttl(ttl)
  local remaining = must('PTTL', key)
  if remaining < 0 then remaining = 86400000 end
  return string.format('%d', remaining > ttl and remaining or ttl)
end
