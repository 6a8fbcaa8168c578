-- Formats an integer of 8 to 16 digits. %d is faster than %.0f, but holds only 31 bits on servers with 32.
local function to_text(number)
  local low = number % 10000000
  return string.format('%d%07d', (number - low) / 10000000, low)
end
