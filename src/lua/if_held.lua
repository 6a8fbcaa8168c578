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

local MARGIN_MS = 60000            -- a record outlasts the deadline, since its slot may move to a slower clock
local MAX_KEPT = 8192              -- larger replies are not kept in the record
local MAX_FETCHED = 15 * 2^20      -- no connection of a Client takes larger replies
local NOTHING_WRITTEN = ', so this attempt has written nothing'

-- An outcome is three values: a word, the replies or else an error's text, and a number. The two checks return one if
-- the commands must not run.

local unchecked_fences = {}  -- a read that is sent with its acquire knows no fence yet, so it is told which it has met
local function check_leases()
  for i = 1, lease_count do
    local key, token, fence = keys[2 * i - 1], args[2 * i + 2], args[2 * i + 3]
    local meta = redis.call('GET', keys[2 * i])  -- the last grant: "v1 FENCE OWNER_TOKEN TIME HOLDER"
    -- The key is a hash if readers or a semaphore have the name now. pcall keeps GET from ending the script then.
    local stored_token = try('GET', key)
    -- A delayed acquire can bring a token back after another holder, but meta then has another fence. The pattern also
    -- fails for a key that remains after its release, which meta marks with a "-" in place of the last space.
    local stored_fence = meta and meta:match('^v1 (%d+) %S+ %d+ ')
    local has_token, has_fence = stored_token == token, not meta or fence == 'none' or stored_fence == fence
    if not (has_token and has_fence) then
      local text = 'LEASELOST the lease ' .. key .. ' is not held here, so no attempt has written anything'
      return stored_token and 'taken' or 'gone', text, i
    end
    if fence == 'none' then unchecked_fences[#unchecked_fences + 1] = stored_fence or 0 end
  end
end

local function has_flag(info, flag)
  for _, each in ipairs(info and info[3] or {}) do
    if (each.ok or each) == flag then return true end
  end
end

-- Refuses what MULTI would refuse. The first command needs no check, since nothing has run if the server refuses it.
-- If the client is not sure about a command, it sends "COUNT ARITY FULL_NAME" for its number of words. Then the server
-- is asked, and ARITY counts only if this user may not ask.
local ends = {}
local function check_commands()
  local may_run = redis.acl_check_cmd  -- Redis 6 lacks this
  local at = first_command
  while at <= last_argument do
    local count, arity, name = tonumber(args[at]), -1, args[at + 1]
    local is_in_doubt, full_name, mistake = not count, nil, nil
    if is_in_doubt then count, arity, full_name = args[at]:match('(%d+) (%S+) (.*)') end
    local follows_write = deadline_ms and at > first_command
    if is_in_doubt or follows_write and not may_run then
      local info = try('COMMAND', 'INFO', may_run and full_name or name)[1]
      count, arity = count + 0, info and info[2] or arity + 0
      if not (deadline_ms or has_flag(info, 'readonly')) then mistake = 'ERR not known to be read-only: ' end
      if has_flag(info, 'noscript') then mistake = 'ERR a script may not run ' end
      if count < -arity or arity > 0 and count ~= arity then mistake = 'ERR wrong number of words for ' end
      if info == false then mistake = 'ERR unknown command ' end
    end
    if follows_write and may_run and not mistake then
      local is_known, is_allowed = pcall(may_run, unpack(args, at + 1, at + count))
      if not is_allowed then mistake = 'NOPERM this user may not run this ' end
      if not is_known then mistake = 'ERR unknown command ' end
    end
    if mistake then return 'refused', mistake .. name .. NOTHING_WRITTEN end
    at = at + count + 1
    ends[#ends + 1] = at
  end
end

-- Returns a reply of the command at `at`, and adds its size. Each element counts 32 bytes more than its text. Lua has
-- rounded any integer from 2^53 on, so a counter is read again as text, and other such numbers become errors.
local size = 0
local function measured(reply, at, depth)
  if type(reply) == 'number' and math.abs(reply) >= 2^53 then
    local name = args[at + 1]:upper()
    if name == 'HINCRBY' then reply = try('HGET', args[at + 2], args[at + 3]) end
    if name:find('^[DI][EN]CRB?Y?$') then reply = try('GET', args[at + 2]) end
    if type(reply) ~= 'string' then reply = {err = 'INEXACT this has run, but Lua has rounded its reply'} end
  end
  local text = reply
  if type(reply) == 'table' then
    text = reply.ok or reply.err
    if not text and depth > 7 then size = math.huge end  -- hiredis cannot read more levels
    for i = 1, #reply do reply[i] = measured(reply[i], at, depth + 1) end
  end
  size = size + 32 + (type(text) == 'string' and #text or 0)
  return reply
end

-- Stores an outcome in the record. Returns the server's refusal, if any.
local record_ttl_ms
local function store(...)
  return try('SET', record_key, cmsgpack.pack(...), 'PX', record_ttl_ms).err
end

-- A full server refuses only a script's first write. So commands that free memory can still run, and the record is
-- stored as soon as one of them has. Until then, `unrecorded` is the refusal, and a repeat does no harm.
local unrecorded
local function run_commands()
  local replies, at = {}, first_command
  for position = 1, #ends do
    -- A message is no write, but must not be sent twice either.
    if unrecorded and args[at + 1]:upper():find('^S?PUBLISH$') then return 'unrecorded', unrecorded end
    local reply = try(unpack(args, at + 1, ends[position] - 1))
    if unrecorded then unrecorded = store('started') end
    if type(reply) == 'table' and reply.err then
      if unrecorded then return 'unrecorded', reply.err end
      local command = ' (command ' .. position .. ', ' .. args[at + 1]
      return 'failed', reply.err .. command .. ', has failed, and those before it have run)', position
    end
    replies[position] = measured(reply, at, 1)
    at = ends[position]
  end
  return 'done', replies, size
end

local function read()
  local word, detail, number = check_leases()
  if not word then word, detail, number = check_commands() end
  if not word then word, detail, number = run_commands() end
  -- A replica may lack the holder's own writes. It gives itself away by refusing this command, which changes nothing.
  local probe = try('PEXPIRE', record_key, '1')
  if type(probe) == 'table' and probe.err:find('READONLY ') then return 'unrecorded', probe.err end
  return word, detail, number
end

local function first_attempt()
  local word, detail, number = check_leases()
  if not word then word, detail, number = check_commands() end
  -- A refusal is recorded too, so that no late copy of the write can run after its sender has been told otherwise.
  -- 'started' remains if the script dies halfway.
  if word then unrecorded = store(word, detail, number) else unrecorded = store('started') end
  if unrecorded and not unrecorded:find('OOM ') then return 'unrecorded', unrecorded end
  if word then return word, detail, number end
  word, detail, number = run_commands()
  if word == 'failed' or word == 'done' and number <= MAX_KEPT then store(word, detail, number) end
  return word, detail, number
end

local function write()
  local time = redis.call('TIME')
  local now_ms = time[1] * 1000 + math.floor(time[2] / 1000)
  record_ttl_ms = string.format('%.0f', math.max(deadline_ms - now_ms, 0) + MARGIN_MS)

  local word, detail, number
  local record = redis.call('GET', record_key)
  if record then
    word, detail, number = cmsgpack.unpack(record)
  elseif now_ms > deadline_ms then
    return 'too_old', 'TOOOLD the deadline of this write has passed' .. NOTHING_WRITTEN, now_ms
  else
    word, detail, number = first_attempt()
  end
  if word == 'done' and number > MAX_KEPT then
    -- Replies that are too large for this connection wait in the record, until the Client asks again on another.
    local must_be_fetched = max_size and number > max_size and number <= MAX_FETCHED
    if must_be_fetched then store(word, detail, number) else store('not_kept') end
    if max_size and number > MAX_FETCHED then return 'not_kept' end
  end
  return word, detail, number
end

local word, detail, number = (deadline_ms and write or read)()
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
detail[#detail + 1] = table.concat(unchecked_fences, ' ')
detail[#detail + 1] = request_id
return detail
