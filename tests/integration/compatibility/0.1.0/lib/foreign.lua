-- Telling a lock from an application's data, before a break deletes it.

-- Returns whether a value has a size that the lock of any library could have.
local function has_size_of_lock(value)
  return #value > 0 and #value <= MAX_TOKEN_SIZE
end

-- Returns whether a value is one of our tokens. Those have 16 hexadecimal digits, a dot, and 32 more. A token of
-- another form is ours if meta names it, which it does after that token was adopted.
local function is_our_token(value)
  local process_id, random_part = string.match(value, '^(%x+)%.(%x+)$')
  if process_id and #process_id == 16 and #random_part == 32 then return true end
  return parse_meta(redis.pcall('GET', meta_key), value).granted_us ~= nil
end
