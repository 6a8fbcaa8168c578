-- Reads the value that fenced/set.lua has written.
local key = KEYS[1]
local request_id = ARGV[1]

if redis.call('HGET', key, 'version') == '1' then
  local value = redis.call('HGET', key, 'value')
  if value then return {'found', value, request_id} end
end
if redis.call('EXISTS', key) == 1 then return {'not_a_fenced_value', request_id} end
return {'missing', request_id}
