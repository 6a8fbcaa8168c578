-- Writes the record of a guarded write again without changing it, because WAIT counts only what its own connection has
-- written. A server has the write if its record says that commands have run.
--
-- The replies are "touched, remaining_ms" and not_held.
local record_key = KEYS[1]
local request_id = ARGV[1]

local record = redis.call('GET', record_key)
local word = record and record ~= '' and cmsgpack.unpack(record)[1]
local has_run = word == 'done' or word == 'too_large' or word == 'failed'
local remaining_ms = redis.call('PTTL', record_key)
if not has_run or remaining_ms <= 0 then return {'not_held', request_id} end
redis.call('PEXPIRE', record_key, string.format('%.0f', remaining_ms))
return {'touched', remaining_ms, request_id}
