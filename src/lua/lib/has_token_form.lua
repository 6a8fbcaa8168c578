-- Returns whether a value looks like the token of an exclusive lease: 16 hexadecimal digits, a dot, and 32 more.
local function has_token_form(value)
  return #value == 49 and string.match(value, '^%x+()%.%x+$') == 17
end
