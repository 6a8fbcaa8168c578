-- Reads the record of a job's last run, and replaces it if it is the expected one: see store/record.hpp.
--
-- KEYS: lease, record. ARGV: expected, desired, retention in ms, the token that must hold the lease or ""
-- Replies: {the record now, 1 if its token holds the lease or else 0, server time in ms};
--   {-2, command, error, key} the server refused a command
local REFUSED = -2
local call, key, record_key = redis.pcall, KEYS[1], KEYS[2]
local expected, desired, retention, token = ARGV[1], ARGV[2], ARGV[3], ARGV[4]
local time = call('TIME')
if time.err then return {REFUSED, 'TIME', time.err, key} end
local holder = call('GET', key)
if type(holder) == 'table' then return {REFUSED, 'GET', holder.err, key} end
local record = call('GET', record_key) or ''
if type(record) == 'table' then return {REFUSED, 'GET', record.err, record_key} end
if record == expected and record ~= desired and (token == '' or token == holder) then
  if desired == '' then
    local removed = call('DEL', record_key)
    if type(removed) == 'table' then return {REFUSED, 'DEL', removed.err, record_key} end
  else
    -- A full server refuses SET only as a script's first write, and the result of finished work must not be lost.
    call('PEXPIRE', record_key, retention)
    local set = call('SET', record_key, desired, 'PX', retention)
    if set.err then return {REFUSED, 'SET', set.err, record_key} end
  end
  record = desired
end
return {record, holder == string.match(record, '^[^ ]+') and 1 or 0, time[1] * 1000 + math.floor(time[2] / 1000)}
