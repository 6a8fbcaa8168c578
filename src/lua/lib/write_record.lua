-- Storing the record of a write, also at a server whose memory is full. Such a server refuses only a script's first
-- write, and none that frees memory.

-- Stores an outcome. Returns the server's refusal, if any.
local function record(result, ttl_ms)
  return redis.pcall('SET', write_record, cmsgpack.pack(result), 'PX', ttl_ms).err
end

-- Stores an outcome before anything has been written, and returns false if the server is full. Any other refusal is
-- repeated by redis.call, which ends the script with it.
local function record_first(result, ttl_ms)
  local refusal = record(result, ttl_ms)
  if refusal and string.find(refusal, 'OOM command') then return false end
  if refusal then redis.call('SET', write_record, cmsgpack.pack(result), 'PX', ttl_ms) end
  return true
end

-- Commands that free memory can still run, and the record is stored as soon as one of them has. Until then a repeat
-- does no harm. But no message may be sent without a record, and no failure be reported, so those end the script.
local function run_commands_at_full_server(ttl_ms)
  local started, is_recorded = outcome('started'), false
  local function insist_on_record()
    is_recorded = is_recorded or redis.call('SET', write_record, cmsgpack.pack(started), 'PX', ttl_ms)
  end
  return run_commands(function(name, ...)
    if string.find(string.upper(name), '^S?PUBLISH$') then insist_on_record() end
    local reply = redis.pcall(name, ...)
    is_recorded = is_recorded or not record(started, ttl_ms)
    if type(reply) == 'table' and reply.err then insist_on_record() end
    return reply
  end)
end
