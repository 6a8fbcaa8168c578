-- Runs an application's commands at most once, and only if it still holds its leases. For Client::update, it then
-- releases them. Redis runs one script at a time, so no lease can pass to somebody else in between.
--
-- lib/guarded.lua describes the keys, the arguments and the reply. The last key is that of the write's record. It is
-- missing until the write has run, so a cluster refuses the whole script while its slot migrates. It would otherwise
-- refuse a command in the middle, if the one before has deleted its key.
local keys, args = KEYS, ARGV
local write_record = keys[#keys]
local deadline_ms = args[#args - 1] + 0  -- the Unix time after which the write is refused. Each repeat has the same

-- include lib/guarded.lua
-- include lib/command_checks.lua
-- include lib/exact_replies.lua
-- include lib/commands.lua
-- include lib/write_record.lua

local function write()
  -- 1. A repeat gets the outcome of the first attempt.
  local recorded = redis.call('GET', write_record)
  if recorded then return cmsgpack.unpack(recorded) end

  -- 2. The record outlasts the deadline, unless the client knows that no repeat can come. So this write is new.
  local time = redis.call('TIME')
  local now_ms = time[1] * 1000 + math.floor(time[2] / 1000)
  if now_ms > deadline_ms then return outcome('too_old', '', now_ms) end
  local MARGIN_MS = 60000  -- the slot may move to a node with a slower clock
  local ttl_ms = string.format('%d', deadline_ms - now_ms + MARGIN_MS)

  -- 3. A refusal is recorded too, so that no late copy of the write can run after its sender has been told otherwise.
  local refusal = find_lost_lease() or find_mistake(true) or find_missing_key()
  if refusal then
    record_first(refusal, ttl_ms)
    return refusal
  end

  -- 4. The commands run. If the script dies halfway, 'started' remains.
  local has_room = record_first(outcome('started'), ttl_ms)
  local result = has_room and run_commands(redis.pcall) or run_commands_at_full_server(ttl_ms)

  -- 5. The record gets the replies. From here on, nothing may end the script with an error, which means "not run".
  record(result, ttl_ms)
  return result
end

-- include lib/release_after_write.lua

local result = write()
if result[1] == 'too_old' then return reply_with(result, '') end  -- the client may try again under the same leases
return reply_with(result, release_leases())
