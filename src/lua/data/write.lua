-- Runs an application's commands at most once, and only if it still holds its leases. For Client::update, it then
-- releases them. Redis runs one script at a time, so no lease can pass to somebody else in between.
--
-- lib/guarded.lua describes the keys, the arguments and the reply, and lib/release_after_write.lua those that follow.
-- The last key is that of the write's record. It is missing until the write has run, so a cluster refuses the whole
-- script while its slot migrates. It would otherwise refuse a command whose key the one before has deleted.
local keys, args, first_key, first_argument = KEYS, ARGV, 1, 1
local write_record = keys[#keys]
local deadline_ms = args[#args - 1] + 0  -- the Unix time after which the write is refused. Each repeat has the same
-- include lib/guarded.lua
local releases = args[#args - 2] ~= 'keep'
local last_word = releases and #args - 4 - 2 * lease_count or #args - 3

local function find_refusal()
  local is_write = true
-- include lib/lease_checks.lua
-- include lib/command_checks.lua
  for i = 1, watched_count do
    if redis.call('PTTL', keys[first_data_key + i - 1]) == -2 then return {'expired', '', i} end
  end
end

-- Returns the outcome, the size of its replies, and whether this run has found the leases held.
local function write()
-- include lib/write_record.lua
-- include lib/exact_replies.lua
-- include lib/commands.lua

  -- 1. A repeat gets the outcome of the first attempt.
  local recorded = redis.call('GET', write_record)
  if recorded == STARTED then return {'started', ''}, 0 end
  if recorded then return cmsgpack.unpack(recorded) end

  -- 2. The record outlasts the deadline, unless the client knows that no repeat can come. So this write is new.
  local time = redis.call('TIME')
  local now_ms = time[1] * 1000 + time[2] / 1000
  if now_ms > deadline_ms then return {'too_old', '', now_ms}, 0 end
  local MARGIN_MS = 60000  -- the slot may move to a node with a slower clock
  local ttl_ms = string.format('%d', deadline_ms - now_ms + MARGIN_MS)

  -- 3. A refusal is recorded too, so that no late copy of the write can run after its sender has been told otherwise.
  local refusal = find_refusal()
  local has_room = record_first(refusal and cmsgpack.pack(refusal, 0) or STARTED, ttl_ms)
  if refusal then return refusal, 0 end

  -- 4. The commands run. If the script dies halfway, the record remains STARTED.
  local outcome, size = run_commands(has_room and redis.pcall or call_at_full_server(ttl_ms))

  -- 5. From here on, nothing may end the script with an error, which the client would take for "not run".
  redis.pcall('SET', write_record, cmsgpack.pack(outcome, size), 'PX', ttl_ms)
  return outcome, size, true
end

local reply, size, are_held = write()
if size > max_size then reply = {'large', ''} end
if releases and reply[1] ~= 'too_old' then  -- after 'too_old', the client may try again under the same leases
-- include lib/release_after_write.lua
end
reply[#reply + 1] = args[#args]
return reply
