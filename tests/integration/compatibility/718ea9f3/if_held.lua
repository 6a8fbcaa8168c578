-- Runs an application's commands only if it still holds its leases, and those of a write at most once. Client::read,
-- write and update send this script, and so does an application that calls if_held. The server hashes the text of each
-- EVAL, so cmake/embed_lua.cmake removes the comments.
--
-- Redis runs one script at a time, so no lease can pass to somebody else between the comparisons and the commands.
--
-- KEYS has the key and the meta key of each lease, the commands' keys, and the key of the write's record. That key is
-- missing until the write has run, so a cluster refuses the whole script while its slot migrates. It would otherwise
-- refuse a command in the middle, if the one before has deleted its key. A read names a key that never exists.
--
-- ARGV has the three values below, the owner token and the fence of each lease, and then each command as its number of
-- words, followed by those words. A Client adds a request ID.
local keys, args, try = KEYS, ARGV, redis.pcall
local deadline_ms = tonumber(args[1])  -- the Unix time after which the write is refused, or nil for a read
local max_size = tonumber(args[2])     -- the largest replies that a Client's connection takes, or nil for if_held
local lease_count = args[3] + 0
local first_command = 4 + 2 * lease_count
local last_argument = max_size and #args - 1 or #args
local record_key = keys[#keys]

local MARGIN_MS = 60000        -- a record outlasts the deadline, since its slot may move to a node with a slower clock
local MAX_KEPT = 8192          -- larger replies are not kept in the record
local MAX_FETCHED = 15 * 2^20  -- no connection of a Client takes larger replies
local NOTHING_WRITTEN = ', so this attempt has written nothing'

-- The outcome is a word, the replies or else an error's text, and a number. Once a step has found it, the steps up to
-- the answer are skipped. They are no functions, because Lua would create those anew in each run.
local word, detail, number

-- 1. A repeat gets the outcome of the first attempt. The record outlasts the deadline, so a write without one is new.
local record_ttl_ms
if deadline_ms then
  local time = redis.call('TIME')
  local now_ms = time[1] * 1000 + math.floor(time[2] / 1000)
  record_ttl_ms = string.format('%.0f', math.max(deadline_ms - now_ms, 0) + MARGIN_MS)
  local record = redis.call('GET', record_key)
  if record then
    word, detail, number = cmsgpack.unpack(record)
  elseif now_ms > deadline_ms then
    word, detail, number = 'too_old', 'TOOOLD the deadline of this write has passed' .. NOTHING_WRITTEN, now_ms
  end
end
local is_first_attempt = deadline_ms and not word

-- 2. Each lease must be held. A read that is sent with its acquire knows no fence yet, so it is told which it has met.
local unchecked_fences = not deadline_ms and {}
for i = 1, lease_count do
  if word then break end
  local key, token, fence = keys[2 * i - 1], args[2 * i + 2], args[2 * i + 3]
  local meta = redis.call('GET', keys[2 * i])  -- the last grant: "v1 FENCE OWNER_TOKEN TIME HOLDER"
  -- The key is a hash if readers or a semaphore have the name now. pcall keeps GET from ending the script then.
  local stored_token = try('GET', key)
  local has_token, has_fence = stored_token == token, true
  if fence == 'none' then
    if unchecked_fences then unchecked_fences[#unchecked_fences + 1] = meta and meta:match('^v1 (%d+)') or '0' end
  elseif meta then
    -- A delayed acquire can bring a token back after another holder, but meta then has another fence. The pattern also
    -- fails for a key that remains after its release, which meta marks with a "-" in place of the last space.
    has_fence = meta:match('^v1 (%d+) [^ ]+ %d+ ') == fence
  end
  if not (has_token and has_fence) then
    detail = 'LEASELOST the lease ' .. key .. ' is not held here, so no attempt has written anything'
    word, number = stored_token and 'taken' or 'gone', i
  end
end

-- 3. What MULTI would refuse is refused before anything runs. That takes no check for the first command, or for a read.
-- If the client is not sure about a command, it sends "COUNT ARITY FULL_NAME" for its number of words. Then the server
-- is asked, and ARITY counts only if this user may not ask.
local may_run = redis.acl_check_cmd  -- Redis 6 lacks this
local at = first_command
while not word and at <= last_argument do
  local count, arity, name = tonumber(args[at]), -1, args[at + 1]
  local is_in_doubt, full_name, mistake = not count, nil, nil
  if is_in_doubt then count, arity, full_name = args[at]:match('(%d+) (%S+) (.*)') end
  local follows_write = deadline_ms and at > first_command
  if is_in_doubt or follows_write and not may_run then
    local info, flags = try('COMMAND', 'INFO', may_run and full_name or name)[1], {}
    for _, flag in ipairs(info and info[3] or {}) do flags[flag.ok or flag] = true end
    count, arity = count + 0, info and info[2] or arity + 0
    if not (deadline_ms or flags.readonly) then mistake = 'ERR not known to be read-only: ' end
    if flags.noscript then mistake = 'ERR a script may not run ' end
    if count < -arity or arity > 0 and count ~= arity then mistake = 'ERR wrong number of words for ' end
    if info == false then mistake = 'ERR unknown command ' end
  end
  if follows_write and may_run and not mistake then
    local is_known, is_allowed = pcall(may_run, unpack(args, at + 1, at + count))
    if not is_allowed then mistake = 'NOPERM this user may not run this ' end
    if not is_known then mistake = 'ERR unknown command ' end
  end
  if mistake then word, detail = 'refused', mistake .. name .. NOTHING_WRITTEN end
  at = at + count + 1
end

-- Stores an outcome in the record. Returns the server's refusal, if any.
local function store(ttl_ms, ...)
  return redis.pcall('SET', KEYS[#KEYS], cmsgpack.pack(...), 'PX', ttl_ms).err
end

-- 4. The record is stored before the commands, so 'started' remains if the script dies halfway. A refusal is stored
-- too, so that no late copy of the write can run after its sender has been told otherwise.
--
-- A full server refuses only a script's first write. So commands that free memory can still run, and the record is
-- stored as soon as one of them has. Until then, `unrecorded` is the refusal, and a repeat does no harm.
local unrecorded
if is_first_attempt then
  unrecorded = store(record_ttl_ms, word or 'started', detail, number)
  if unrecorded and not unrecorded:find('OOM command') then word, detail = 'unrecorded', unrecorded end
end

-- Returns a reply of the command at `start`, and its size, in which each element counts 32 bytes more than its text.
-- Lua has rounded any integer from 2^53 on, so a counter is read again as text, and other such numbers become errors.
local function measured(reply, start, depth)
  local kind = type(reply)
  if kind == 'string' then return reply, 32 + #reply end
  if kind == 'number' and math.abs(reply) >= 2^53 then
    local name = ARGV[start + 1]:upper()
    if name == 'HINCRBY' then reply = redis.pcall('HGET', ARGV[start + 2], ARGV[start + 3]) end
    if name:find('^[DI][EN]CRB?Y?$') then reply = redis.pcall('GET', ARGV[start + 2]) end
    if type(reply) ~= 'string' then reply = {err = 'INEXACT this has run, but Lua has rounded its reply'} end
    return reply, 96
  end
  if kind ~= 'table' then return reply, 32 end
  if reply.ok or reply.err then return reply, 32 + #(reply.ok or reply.err) end
  local size = depth > 7 and math.huge or 32  -- hiredis cannot read more levels
  for i = 1, #reply do
    local element, element_size = measured(reply[i], start, depth + 1)
    reply[i], size = element, size + element_size
  end
  return reply, size
end

-- 5. The commands run, up to the first that fails.
if not word then
  word, detail, number, at = 'done', {}, 0, first_command
  while at <= last_argument do
    local name, position = args[at + 1], #detail + 1
    local last = at + (tonumber(args[at]) or args[at]:match('%d+'))
    -- A message is no write, but must not be sent twice either.
    if unrecorded and name:upper():find('^S?PUBLISH$') then word, detail = 'unrecorded', unrecorded break end
    local reply = try(unpack(args, at + 1, last))
    if unrecorded then unrecorded = store(record_ttl_ms, 'started') end
    if type(reply) == 'table' and reply.err then
      if unrecorded then word, detail = 'unrecorded', reply.err break end
      detail = reply.err .. ' (command ' .. position .. ', ' .. name .. ', has failed, and those before it have run)'
      word, number = 'failed', position
      break
    end
    local exact_reply, size = measured(reply, at, 1)
    detail[position], number, at = exact_reply, number + size, last + 1
  end
  if deadline_ms and (word == 'failed' or word == 'done' and number <= MAX_KEPT) then
    store(record_ttl_ms, word, detail, number)
  end
end

-- 6. Large replies are not kept. If they do not fit a Client's connection, they wait until it asks on another one.
if deadline_ms and word == 'done' and number > MAX_KEPT then
  local must_be_fetched = max_size and number > max_size and number <= MAX_FETCHED
  if must_be_fetched then store(record_ttl_ms, word, detail, number) else store(record_ttl_ms, 'not_kept') end
  if max_size and number > MAX_FETCHED then word, number = 'not_kept', 0 end
end

-- 7. A replica may lack the holder's own writes. It gives itself away by refusing this command, which changes nothing.
if not deadline_ms then
  local probe = try('PEXPIRE', record_key, '1')
  if type(probe) == 'table' and probe.err:find('READONLY You') then word, detail = 'unrecorded', probe.err end
end

-- 8. The answer.
if word == 'unrecorded' then
  detail = detail:gsub('^@user_script: %d+: %-?', '')  -- Redis 6 puts this before an error
  if detail:find('ACL ') or detail:find('The user ') then detail = 'NOPERM ' .. detail .. ' (a write needs +set)' end
  return {err = detail .. NOTHING_WRITTEN}
end
if word == 'not_kept' then detail = 'ALREADYDONE this write is done, and its replies are too large to be kept' end
if word == 'started' then detail = 'ERR an attempt has ended halfway, so some of the commands may have run' end
if not max_size then return word == 'done' and detail or {err = detail} end

-- An error has no request ID, and could belong to another request. So a Client gets each outcome as an array.
local request_id = args[#args]
if word ~= 'done' then return {word, detail, number or 0, request_id} end
if number > max_size then return {'large', '', 0, request_id} end
table.insert(detail, 1, word)
detail[#detail + 1] = unchecked_fences and table.concat(unchecked_fences, ' ') or ''
detail[#detail + 1] = request_id
return detail
