-- Reads the record of a job's last run, and replaces it if it is the expected one: see backend/record.hpp.
--
-- An empty text stands for no record. If `token` is not empty, the record is replaced only while that token holds the
-- lease. The reply has the record as it is afterwards, whether its run still holds the lease, and the server's time.
local key, record_key = unpack(KEYS)
local expected, desired, retention_ms, token, request_id = unpack(ARGV)

local FOREVER_MS = 9223372036854  -- redlease::forever

local function store(text)
  -- A full server refuses SET only as a script's first write, and the result of finished work must not be lost.
  redis.pcall('PEXPIRE', record_key, retention_ms)
  if tonumber(retention_ms) == FOREVER_MS then
    redis.call('SET', record_key, text)
  else
    redis.call('SET', record_key, text, 'PX', retention_ms)
  end
end

local time = redis.call('TIME')
local now_ms = tonumber(time[1]) * 1000 + math.floor(tonumber(time[2]) / 1000)

-- GET fails if the key is a hash of shares, and then no run holds the lease.
local owner = redis.pcall('GET', key)
local record = redis.call('GET', record_key) or ''

if record == expected and record ~= desired and (token == '' or token == owner) then
  if desired == '' then
    redis.call('DEL', record_key)
  else
    store(desired)
  end
  record = desired
elseif expected == desired and string.match(record, '^v1 ') then
  -- A read extends the record. The caller must learn of it even from a server that refuses writes just now.
  local remaining_ms = redis.call('PTTL', record_key)
  if remaining_ms > 0 and remaining_ms < tonumber(retention_ms) then pcall(store, record) end
end

local run_token = string.match(record, '^v%d ([^ ]+)')
return {'record', record, owner == run_token and 'running' or 'not_running', now_ms, request_id}
