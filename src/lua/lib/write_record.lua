-- Storing the record of a write before its commands run, also at a server whose memory is full. Such a server refuses
-- only a script's first write, and none that frees memory.
local STARTED = ''

-- Returns false if the server is full. Any other refusal is repeated by redis.call, which ends the script with it.
local function record_first(value, ttl_ms)
  local refusal = redis.pcall('SET', write_record, value, 'PX', ttl_ms).err
  if refusal and refusal:find('OOM command') then return false end
  return not refusal or redis.call('SET', write_record, value, 'PX', ttl_ms)
end

-- Returns what stands in for redis.pcall at a full server. Commands that free memory can still run, and the record is
-- stored as soon as one of them has. Until then a repeat does no harm. But no message may be sent without a record, and
-- no failure be reported, so those end the script with the server's refusal.
local function call_at_full_server(ttl_ms)
  local has_record = false
  local function insist_on_record()
    has_record = has_record or redis.call('SET', write_record, STARTED, 'PX', ttl_ms)
  end
  return function(name, ...)
    if name:upper():find('^S?PUBLISH$') then insist_on_record() end
    local reply = redis.pcall(name, ...)
    has_record = has_record or redis.pcall('SET', write_record, STARTED, 'PX', ttl_ms).ok
    if type(reply) == 'table' and reply.err then insist_on_record() end
    return reply
  end
end
