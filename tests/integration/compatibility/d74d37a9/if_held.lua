-- Runs an application's commands at most once, and only if it still holds its leases. The application sends this script
-- itself, with each write. The server hashes the text of each EVAL, so cmake/embed_lua.cmake removes the comments.
--
-- Redis runs one script at a time, so no lease can pass to somebody else between the comparisons and the commands.
--
-- KEYS has the key and the meta key of each lease, the commands' keys, the key of the replay window, and a key that
-- never exists. Because of that key, a cluster refuses the whole script while its slot migrates. It would otherwise
-- refuse a command in the middle, if the one before has deleted its key.
--
-- ARGV has the five values below, the owner token and the fence of each lease, and then each command as its number of
-- words, followed by those words.
local keys, args, try = KEYS, ARGV, redis.pcall
local window_key = keys[#keys - 1]
local writer = args[1]        -- the Lease or guard that has built the command. Several can share an owner token
local sequence = args[2] + 0  -- the command's number among those of its writer, from 1
local built_ms = args[3] + 0  -- when it was built, by the writer's clock
local retention_ms = args[4]  -- by how much the window outlasts the lease
local lease_count = args[5] + 0
local first_command = 6 + 2 * lease_count
local owner_token = lease_count > 0 and args[6] or ''

local function refusal(reason)
  return {err = reason .. ', so this attempt has written nothing'}
end

local function failure(reason, position)
  return {err = reason .. ' (command ' .. position .. ' has failed, and those before it have run)'}
end

-- The window says which commands of the last holder have run: see docs/protocol.md. For each writer, those are all in
-- the blocks up to `highest`, except for the `gaps`. So it stays small however many commands there are.
local version, stored_token, horizon_ms, writers, others, last_writer, last_ms, forgotten, highest, gaps =
  cmsgpack.unpack(redis.call('GET', window_key) or '')
if version ~= 1 or stored_token ~= owner_token then
  horizon_ms, writers, others, last_writer, last_ms, forgotten, highest, gaps = 0, 0, '', writer, 0, 0, 0, ''
end

-- If the last writer was another one, it becomes a line of `others`, and this writer is taken out of there.
if last_writer ~= writer then
  others = others .. last_writer .. ' ' .. last_ms .. ' ' .. forgotten .. ' ' .. highest .. gaps .. '\n'
  last_ms, forgotten, highest, gaps = 0, 0, 0, ''
  local from, to = others:find(writer, 1, true)
  if from then
    last_ms, forgotten, highest, gaps, to = others:match('(%d+) (%d+) (%d+)(.-)\n()', to + 1)
    last_ms, forgotten, highest = last_ms + 0, forgotten + 0, highest + 0
    others = others:sub(1, from - 1) .. others:sub(to)
  else
    writers = writers + 1
  end
end

-- A block has 46 commands, so that its bitmap fits into the 14 digits with which Lua turns a number into text. A gap is
-- " LAST>FIRST" for blocks of which no command has run, or " BLOCK=BITMAP" for a block of which some have.
local block, own_bit = math.ceil(sequence / 46), 2 ^ (sequence % 46)
local function gap(first, last)
  return first > last and '' or ' ' .. last .. '>' .. first
end
if block > highest then gaps, highest = gaps .. gap(highest + 1, block), block end

-- Finds the block's bitmap, and the gaps before and after it.
local label, before, bitmap, after = ' ' .. block
local at = gaps:find(label .. '=', 1, true)
if at then
  before, bitmap, after = gaps:sub(1, at - 1), gaps:match('=(%d+)()', at)
  after = gaps:sub(after)
else
  for from, last, first, to in gaps:gmatch('() (%d+)>(%d+)()') do
    first, last = first + 0, last + 0
    if first <= block and block <= last then
      before, bitmap, after = gaps:sub(1, from - 1) .. gap(first, block - 1), 0, gap(block + 1, last) .. gaps:sub(to)
    end
  end
end

local is_new = bitmap and bitmap / own_bit % 2 < 1
if not is_new and block > forgotten then
  local position = gaps:match('!' .. args[2] .. '!(%d+)')
  if position then return failure('ERR this was sent before', position) end
  return {err = 'ALREADYDONE an earlier attempt has done this write'}
end
if not is_new or built_ms <= horizon_ms then return refusal('TOOOLD it is no longer known whether this was done') end

-- Takes this command out of the missing ones. That is stored only if it is going to run.
bitmap = bitmap + own_bit
gaps = before .. (bitmap < 2^46 - 1 and label .. '=' .. bitmap or '') .. after

for i = 1, lease_count do
  local key, fence = keys[2 * i - 1], args[2 * i + 5]
  local meta = redis.call('GET', keys[2 * i])  -- the last grant: "v1 FENCE OWNER_TOKEN TIME HOLDER"
  -- The key is a hash if readers or a semaphore have the name now. pcall keeps GET from ending the script then.
  local has_token = try('GET', key) == args[2 * i + 4]
  -- A delayed acquire can bring a token back after another holder, but meta then has another fence. The pattern also
  -- fails for a key that remains after its release, which meta marks with a "-" in place of the last space.
  local has_fence = not meta or fence == 'none' or meta:match('^v1 (%d+) %S+ %d+ ') == fence
  if not (has_token and has_fence) then return refusal('LEASELOST the lease ' .. key .. ' is not held here') end
end

-- Refuses what MULTI would refuse. The first command needs no check, since nothing has run if the server refuses it.
-- If the client is not sure that a command has the right number of words, it sends "COUNT ARITY FULL_NAME" for that
-- number. Then the server is asked, and ARITY counts only if this user may not ask.
local may_run = redis.acl_check_cmd  -- Redis 6 lacks this
local ends = {}
at = first_command
while args[at] do
  local count, arity, name = tonumber(args[at]), -1, args[at + 1]
  local is_in_doubt, full_name = not count, nil
  if is_in_doubt then count, arity, full_name = args[at]:match('(%d+) (%S+) (.*)') end
  if at > first_command then
    local is_known, is_allowed = true, true
    if is_in_doubt or not may_run then
      local info = try('COMMAND', 'INFO', may_run and full_name or name)[1]
      is_known, count, arity = info ~= false, count + 0, info and info[2] or arity + 0
      if count < -arity or arity > 0 and count ~= arity then
        return refusal('ERR wrong number of words for ' .. name)
      end
    end
    if may_run then is_known, is_allowed = pcall(may_run, unpack(args, at + 1, at + count)) end
    if not is_known then return refusal('ERR unknown command ' .. name) end
    if not is_allowed then return refusal('NOPERM this user may not run this ' .. name) end
  end
  at = at + count + 1
  ends[#ends + 1] = at
end

-- The window drops what is oldest if it has grown too large. A command that it may have dropped is refused: by
-- `forgotten` if its writer is still known, and otherwise by `horizon_ms`.
while #gaps > 2048 do
  local last, rest = gaps:match('(%d+)%S+()')
  if #gaps <= 60000 and highest - last < 2200 then break end  -- that is enough for 100,000 commands in any order
  gaps, forgotten = gaps:sub(rest), math.max(forgotten, last)
end
while writers > 200 or #others > 65536 do
  local ms, rest = others:match(' (%d+).-\n()')
  others, writers, horizon_ms = others:sub(rest), writers - 1, math.max(horizon_ms, ms)
end
if built_ms > last_ms then last_ms = built_ms end

-- Renewals extend the window whenever they extend meta. It must last as long as that, since the client that renews may
-- have a longer retention than this writer. store_window returns the server's refusal, if any.
local window_ms = retention_ms
if lease_count > 0 then
  local remaining_ms = try('PTTL', keys[1])
  if type(remaining_ms) == 'table' then return refusal('NOPERM if_held needs +get +set +pttl') end
  window_ms = math.max(remaining_ms + retention_ms, try('PTTL', keys[2]))
end
local function store_window()
  local window = cmsgpack.pack(1, owner_token, horizon_ms, writers, others, writer, last_ms, forgotten, highest, gaps)
  return try('SET', window_key, window, 'PX', window_ms).err
end

-- A full server refuses only a script's first write. So commands that free memory can still run, and the window is
-- stored after them. If it is refused then too, they have written nothing, and a repeat does no harm.
local refused = store_window()
if refused and not refused:find('OOM ') then return refusal(refused .. ' (if_held runs SET, which needs +set)') end

-- Lua has rounded any integer from 2^53 on. A counter is read again as text, and other such numbers become errors.
local function exact(reply, name)
  if type(reply) == 'table' then
    for i = 1, #reply do reply[i] = exact(reply[i], '') end
  elseif type(reply) == 'number' and math.abs(reply) >= 2^53 then
    name = name:upper()
    if name == 'HINCRBY' then reply = try('HGET', args[at + 2], args[at + 3]) end
    if name:find('^[DI][EN]CRB?Y?$') then reply = try('GET', args[at + 2]) end
    if type(reply) ~= 'string' then return {err = 'INEXACT this has run, but Lua has rounded its reply'} end
  end
  return reply
end

local replies = {}
at = first_command
for position = 1, #ends do
  -- A message is no write, but must not be sent twice either.
  if refused and args[at + 1]:upper():find('^S?PUBLISH$') then
    refused = store_window()
    if refused then return refusal(refused) end
  end
  local reply = try(unpack(args, at + 1, ends[position] - 1))
  if type(reply) == 'table' and reply.err then
    -- " BLOCK!NUMBER!POSITION" among the gaps keeps a repeat from being told that the write is done.
    gaps = gaps .. label .. '!' .. args[2] .. '!' .. position
    if store_window() and refused then return refusal(reply.err) end
    return failure(reply.err, position .. ', ' .. args[at + 1] .. ',')
  end
  replies[position] = exact(reply, args[at + 1])
  at = ends[position]
end
if refused then store_window() end
return replies
