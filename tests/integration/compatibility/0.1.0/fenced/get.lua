-- Reads the value that fenced/set.lua has written.
--
-- Unless `fence` is 'none', it is checked and stored as by a write, even if there is no value yet. So no former holder
-- can change the value after this read.
local key = KEYS[1]
local fence, request_id = unpack(ARGV)

local highest = redis.call('HGET', key, 'fence')
if highest then
  local version = redis.call('HGET', key, 'version')
  if version ~= '1' or not string.match(highest, '^%d+$') then return {'not_a_fenced_value', request_id} end
elseif redis.call('EXISTS', key) == 1 then
  return {'not_a_fenced_value', request_id}
end

local value = redis.call('HGET', key, 'value')
if fence ~= 'none' then
  if highest and tonumber(highest) > tonumber(fence) then return {'stale', highest, request_id} end
  redis.call('HSET', key, 'version', '1', 'fence', fence)
end
if not value then return {'missing', request_id} end
return {'found', value, request_id}
