-- import share_hash

-- Returns the value of the key: the token of an exclusive lease, or false if there is no key. If the name has shares, it
-- returns true, their totals, and the share of `token` or false. A hash or sorted set that expires is another library's
-- lock, and counts as the token "". Anything else ends the script. `expects_hash`, only for a share's token, saves a call.
local function read_key(token, expects_hash)
  local fields = expects_hash and call('HMGET', key, TOTALS, token)
  if fields and fields[1] then return true, fields[1], fields[2] end
  local value = call('GET', key)
  local is_other_type = value and value.err
  -- Kvrocks puts other words before WRONGTYPE.
  if is_other_type and not string.find(value.err, 'WRONGTYPE ') then must('GET', key) end
  fields = fields or is_other_type and call('HMGET', key, TOTALS, token)
  if fields and fields.err and not string.find(fields.err, 'WRONGTYPE ') then must('HMGET', key, TOTALS) end
  if not is_other_type then return value end
  -- Only a share's token has a plus sign. Any other text could name another field.
  if fields[1] then return true, fields[1], string.find(token, '+', 1, true) and fields[2] end
  if (not fields.err or tonumber(call('ZCARD', key))) and must('PTTL', key) >= 0 then return '' end
  must('GET', key)
end
