-- Writes a value, unless a writer with a higher fence has been there before.
--
-- The key is a hash with the fields version, fence, value, writer and sequence. Any other key is left alone.
local key = KEYS[1]
local fence, value, writer_id, sequence, request_id = unpack(ARGV)

local highest = redis.call('HGET', key, 'fence')
if highest then
  local version = redis.call('HGET', key, 'version')
  if version ~= '1' or not string.match(highest, '^%d+$') then return {'not_a_fenced_value', request_id} end
  if tonumber(highest) > tonumber(fence) then return {'stale', highest, request_id} end
elseif redis.call('EXISTS', key) == 1 then
  return {'not_a_fenced_value', request_id}
end

-- A request that has timed out can still arrive after the later ones of its process, and must not replace their value.
-- We skip it, and reply as if it had come just before them. Only writes with the same fence are compared. A read can
-- raise the field `fence`, so the field `writer` has its own copy.
local writer = fence .. ' ' .. writer_id
if redis.call('HGET', key, 'writer') == writer then
  local last_sequence = tonumber(redis.call('HGET', key, 'sequence')) or 0
  if last_sequence > tonumber(sequence) then return {'written', fence, request_id} end
end
redis.call('HSET', key, 'version', '1', 'fence', fence, 'value', value, 'writer', writer, 'sequence', sequence)
return {'written', fence, request_id}
