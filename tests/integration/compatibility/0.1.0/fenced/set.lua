-- Writes a value, unless a writer with a higher fence has been there before.
--
-- The key is a hash with the fields version, fence and value. Any other key is left alone.
local key = KEYS[1]
local fence, value, request_id = unpack(ARGV)

local highest = redis.call('HGET', key, 'fence')
if highest then
  local version = redis.call('HGET', key, 'version')
  if version ~= '1' or not string.match(highest, '^%d+$') then return {'not_a_fenced_value', request_id} end
  if tonumber(highest) > tonumber(fence) then return {'stale', highest, request_id} end
elseif redis.call('EXISTS', key) == 1 then
  return {'not_a_fenced_value', request_id}
end
redis.call('HSET', key, 'version', '1', 'fence', fence, 'value', value)
return {'written', fence, request_id}
