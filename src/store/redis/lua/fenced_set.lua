-- Writes a value unless a newer fence was there.
--
-- KEYS: resource. ARGV: fence, value
-- Replies: {1, fence} written; {0, fence} refused, with the newer fence; {-4} the key holds something else;
--   {-2, command, error, key} the server refused a command
local WRITTEN, STALE, REFUSED, OTHER = 1, 0, -2, -4
local call, key, fence = redis.pcall, KEYS[1], ARGV[1]

local newest = call('HGET', key, 'fence')
if type(newest) == 'table' then return {REFUSED, 'HGET', newest.err, key} end
if not newest then
  local exists = call('EXISTS', key)
  if type(exists) == 'table' then return {REFUSED, 'EXISTS', exists.err, key} end
  if exists == 1 then return {OTHER} end
elseif not string.match(newest, '^%d+$') then
  return {OTHER}
elseif tonumber(newest) > fence + 0 then
  return {STALE, newest}
end
local set = call('HSET', key, 'fence', fence, 'value', ARGV[2])
if type(set) == 'table' then return {REFUSED, 'HSET', set.err, key} end
return {WRITTEN, fence}
