#pragma once
// Written by cmake/embed_lua.cmake from the scripts in src/lua. Change those, not this file.
// clang-format off
#include <string_view>

namespace redlease::inline v0::detail::lua {

#define REDLEASE_LUA_ACQUIRE R"lua(-- Takes a lease that nobody holds or waits for, and issues its fence (fencing token).
--
-- Redis runs one script at a time, so nobody can take the lease between the check and the SET. There is thus one holder
-- for as long as the server keeps its data: docs/guarantees.md covers failovers and eviction. A command that fails ends
-- the script. The lease's key is written last, so after an error nothing has been granted.
local key = KEYS[1]        -- exists while the lease is held, and contains the holder's random owner token
local meta_key = KEYS[2]   -- the last grant, "v1 FENCE OWNER_TOKEN TIME HOLDER". meta_ttl_ms is longer than ttl_ms
local queue_key = KEYS[3]  -- exists while clients wait for the lease
-- Each reply repeats request_id, so that the client would notice if a proxy gave it the reply to another request.
local owner_token, ttl_ms, holder_name, fence_floor, not_after_us, meta_ttl_ms, request_id = unpack(ARGV)

local MAX_VALUE_IN_REPLY = 257  -- one byte more than a token can have. The key might hold an application's large value
local FENCES_PER_SECOND = 2^20  -- so a fence is the seconds in its high bits, and the microseconds in its low ones
local MAX_FENCE = 2^53 - 2      -- Lua counts exactly only below 2^53, and must still be able to add 1

-- If the lease is not simply free, nothing changes. For waiters, or if the client finds its own token because it has
-- lost an earlier reply, the client goes on with queue/acquire.lua.
if redis.call('EXISTS', key, queue_key) > 0 then
  local stored_token = redis.call('GET', key)
  if not stored_token then return {'waiters', request_id} end
  local remaining_ms = redis.call('PTTL', key)
  local meta = redis.call('GET', meta_key) or ''
  return {'held', remaining_ms, string.sub(stored_token, 1, MAX_VALUE_IN_REPLY), meta, request_id}
end

-- not_after_us is the client's timeout, converted to this server's clock. Nobody would use a lease granted after that.
local time = redis.call('TIME')
local seconds, micros = tonumber(time[1]), tonumber(time[2])
local now_us = seconds * 1000000 + micros
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end

-- The fence is above the last one, and above a floor that the caller may ask for. It is also at least the clock, and
-- meta expires only after the clock has passed its fence. So fences grow without meta too, unless the clock goes back.
local last_fence = tonumber(string.match(redis.call('GET', meta_key) or 'v1 0', '^v1 (%d+)'))
if not last_fence then return {'unknown_meta', request_id} end
local clock_fence = seconds * FENCES_PER_SECOND + micros
local fence = math.max(last_fence + 1, tonumber(fence_floor) + 1, clock_fence)
if fence > MAX_FENCE then return {'no_fence_left', request_id} end
if fence > clock_fence then  -- meta must also last for the time that the clock needs to catch up
  meta_ttl_ms = string.format('%.0f', tonumber(meta_ttl_ms) + (fence - clock_fence) / FENCES_PER_SECOND * 1000)
end
local meta = string.format('v1 %.0f ', fence) .. owner_token .. string.format(' %.0f ', now_us) .. holder_name
redis.call('SET', meta_key, meta, 'PX', meta_ttl_ms)

-- NX cannot fail on Redis or Valkey after the check above. It keeps a server without atomic scripts from overwriting.
if not redis.call('SET', key, owner_token, 'NX', 'PX', ttl_ms) then return {'raced', request_id} end

-- From Redis 8.12 on, a key can be protected from eviction. The permission is checked, since the server logs refusals.
if (redis.REDIS_VERSION_NUM or 0) >= 0x080c00 then
  local is_known, is_allowed = pcall(redis.acl_check_cmd, 'BLESS', 'SET', key, 'NO-EVICT')
  if is_known and is_allowed then
    redis.set_repl(redis.REPL_NONE)  -- a replica that does not know BLESS would drop the whole grant, yet confirm it
    redis.pcall('BLESS', 'SET', key, 'NO-EVICT')
    redis.set_repl(redis.REPL_ALL)
  end
end
return {'granted', fence, now_us, request_id}
)lua"

#define REDLEASE_LUA_COMMON_BREAK R"lua(-- Takes a name of any kind away from its holders, and admits the next waiters.
--
-- `target` is 'all', 'force' (all, and a lock of another library too), or the fence of the one grant that is to end.
-- The replies are:
--   broken
--   not_held                there was no such holder
--   wrong_size, bytes       the value is too long or too short for a lock, so it may be data
--   foreign, remaining_ms   the value is not one of our tokens
--   newer_format            a later version has written meta, which only a forced break deletes
--   late, now_us            the client has given up, so nothing was done

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_META R"lua(
)lua" REDLEASE_LUA_LIB_BLESS R"lua(
)lua" REDLEASE_LUA_LIB_ENDING R"lua(
)lua" REDLEASE_LUA_LIB_FOREIGN R"lua(
)lua" REDLEASE_LUA_LIB_NOTIFY R"lua(
)lua" REDLEASE_LUA_LIB_QUEUE R"lua(
)lua" REDLEASE_LUA_LIB_HAND_OVER R"lua(
)lua" REDLEASE_LUA_LIB_SHARES R"lua(
)lua" REDLEASE_LUA_LIB_EXTEND_SHARE R"lua(
)lua" REDLEASE_LUA_LIB_TOTALS R"lua(
)lua" REDLEASE_LUA_LIB_GRANT_SHARE R"lua(
)lua" REDLEASE_LUA_LIB_ADMIT R"lua(
)lua" REDLEASE_LUA_LIB_VACATE R"lua(

local target, retention_ms, not_after_us, request_id = unpack(ARGV)
local target_fence = tonumber(target)
retention_ms = tonumber(retention_ms)

-- A break that comes after its caller has given up could remove a holder that the caller has never seen.
local now_us = server_time_us()
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end

local lease = read_lease('')
if not target_fence and parse_meta(redis.pcall('GET', meta_key)).is_newer then
  if target ~= 'force' then return {'newer_format', request_id} end
  redis.call('DEL', meta_key)
  if lease.type == 'none' then
    wake_first_waiters()
    return {'broken', request_id}
  end
end
if lease.type == 'none' then return {'not_held', request_id} end

if lease.type == 'shares' then
  local shares = list_shares(now_us)
  if not target_fence then
    -- The hash is replaced as a whole, like an exclusive lease. It may have outlived all its shares.
    pass_on({type = 'string', totals = empty_totals()}, nil, retention_ms, now_us)
    return {#shares > 0 and 'broken' or 'not_held', request_id}
  end
  for _, share in ipairs(shares) do
    local _, token, _, grant = unpack(share)
    if tonumber(string.match(grant, '^%d+')) == target_fence then
      lease = read_lease(token)
      open_totals(lease, token, now_us)
      pass_on(lease, token, retention_ms, now_us)
      return {'broken', request_id}
    end
  end
  return {'not_held', request_id}
end

-- Another library's hash or sorted set may as well be data. It is left alone, since GET ends the script with an error.
local owner = redis.call('GET', key)
if not has_size_of_lock(owner) then return {'wrong_size', #owner, request_id} end
if target ~= 'force' and not is_our_token(owner) then
  local remaining_ms = redis.call('PTTL', key)
  return {'foreign', remaining_ms, request_id}
end
if target_fence then
  local meta = parse_meta(redis.call('GET', meta_key), owner)
  if not meta.granted_us or meta.fence ~= target_fence then return {'not_held', request_id} end
end
lease.totals = empty_totals()
pass_on(lease, owner, retention_ms, now_us)
return {'broken', request_id}
)lua"

#define REDLEASE_LUA_COMMON_INSPECT R"lua(-- Reports what is stored for a name of any kind, and changes nothing. The client works out what it means.
--
-- The reply is "free", "held" or "shared", and then: now_us, the key's remaining ms, its value, meta, the number of
-- waiters, the first entries of the queue with their arrivals, and the shares as list_shares returns them.
-- Dead waiters are neither counted nor listed. The reply is too_many_shares if there are more than max_shares.
--
-- If `scope` is "holders" instead of "all", the script reads no entry of the queue, so that its cost does not depend on
-- the queue's length. It then lists no waiters, and their number includes the dead ones.

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_NOTIFY R"lua(
)lua" REDLEASE_LUA_LIB_QUEUE R"lua(
)lua" REDLEASE_LUA_LIB_SHARES R"lua(
)lua" REDLEASE_LUA_LIB_TOTALS R"lua(

local MAX_LISTED_WAITERS = 100
local MAX_CHECKED_WAITERS = 512  -- so that a long queue cannot block the server

-- Returns whether a waiter has sent no request for its whole lifetime. In doubt, it counts as alive.
--
-- Unlike is_alive, this does not look at the subscription. A live waiter has none while it subscribes again, and a
-- replica sees none of those at its primary. It uses HMGET, because a user who only inspects may lack HGET.
local function is_dead(waiter, now_us)
  local now_ms = now_us / 1000
  if now_ms <= waiter.arrival_us / 1000 + waiter.lifetime_ms then return false end
  local heartbeat = redis.pcall('HMGET', seen_key, waiter.token)
  if is_error(heartbeat) then return false end
  local alive_until_ms = tonumber(heartbeat[1])
  return not alive_until_ms or now_ms > alive_until_ms
end

-- Returns the number of waiters, and the first of their entries, each followed by its arrival. A user who may not read
-- the queue sees none. The waiters behind the first MAX_CHECKED_WAITERS count as alive.
local function list_waiters(scope, now_us)
  local count = tonumber(redis.pcall('ZCARD', queue_key)) or 0
  if count == 0 or scope == 'holders' then return count, {} end
  local stored = redis.pcall('ZRANGE', queue_key, 0, MAX_CHECKED_WAITERS + MAX_LISTED_WAITERS - 1, 'WITHSCORES')
  if is_error(stored) then return count, {} end

  local listed = {}
  for position = 1, #stored / 2 do
    local entry, arrival_us = stored[2 * position - 1], stored[2 * position]
    local waiter = position <= MAX_CHECKED_WAITERS and parse_entry(entry, arrival_us)
    if waiter and is_dead(waiter, now_us) then
      count = count - 1
    elseif #listed < 2 * MAX_LISTED_WAITERS then
      listed[#listed + 1] = entry
      listed[#listed + 1] = arrival_us
    end
  end
  return count, listed
end

local max_shares, scope, request_id = unpack(ARGV)

local lease = read_lease('')
if lease.type == 'data' then redis.call('GET', key) end  -- this ends the script with the error WRONGTYPE
local now_us = server_time_us()

local state, shares = 'free', {}
if lease.owner then state = 'held' end
if lease.type == 'shares' then
  if parse_totals(lease.totals_text).holders > tonumber(max_shares) then return {'too_many_shares', request_id} end
  state, shares = 'shared', list_shares(now_us)
end

local meta = redis.call('GET', meta_key) or ''
local remaining_ms = redis.call('PTTL', key)
if state == 'free' and string.find(meta, '^v[2-9]') then
  -- A later version has written meta, and this version grants nothing until that expires.
  state, remaining_ms = 'held', redis.call('PTTL', meta_key)
end
local waiters, entries = list_waiters(scope, now_us)

return {state, now_us, remaining_ms, shortened(lease.owner or ''), meta, waiters, entries, shares, request_id}
)lua"

#define REDLEASE_LUA_COMMON_KEEP_META R"lua(-- Lets meta outlive a lease that is being renewed. The client sends this in front of a renewal now and then: see
-- meta_refresh.hpp. It is a script of its own so that the renewal has only one key, and works while a slot moves.
local meta_key = KEYS[1]
local meta_ttl_ms, request_id = unpack(ARGV)

-- Meta may have more time already, because its fence is ahead of the clock or another share lasts longer.
local remaining_ms = redis.call('PTTL', meta_key)
if remaining_ms >= 0 and remaining_ms < tonumber(meta_ttl_ms) then redis.call('PEXPIRE', meta_key, meta_ttl_ms) end
return {'kept', request_id}
)lua"

#define REDLEASE_LUA_COMMON_RECORD R"lua(-- Reads the record of a job's last run, and replaces it if it is the expected one: see backend/record.hpp.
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
)lua"

#define REDLEASE_LUA_COMMON_TIME R"lua(-- Tells the server's time. It is a script because some proxies do not let TIME through. It uses no key, but may be
-- given one, by which a proxy finds the server.
local request_id = ARGV[1]

local time = redis.call('TIME')
return {'time', tonumber(time[1]) * 1000000 + tonumber(time[2]), request_id}
)lua"

#define REDLEASE_LUA_COMMON_TOUCH_RECORD R"lua(-- Writes the record of a guarded write again without changing it, because WAIT counts only what its own connection has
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
)lua"

#define REDLEASE_LUA_DATA_ACQUIRE R"lua(-- The first half of Client::update: asks for an exclusive lease, and runs the application's reads if it is granted.
--
-- The keys and arguments are those of one of the two included scripts, followed by those that lib/guarded.lua
-- describes. The leases there are the other names of a multi_lease. The last argument before the request's ID is the
-- number of the included script's keys. If the reads are 'done' or 'large', the reply is that outcome, followed by the
-- fence and the time of the grant. Otherwise it is that of the included script.
local first_key, first_argument = ARGV[#ARGV - 1] + 1, 7
local acquire
if first_key == 4 then
  function acquire()
)lua" REDLEASE_LUA_ACQUIRE R"lua(
  end
else
  first_argument = 13
  function acquire()
)lua" REDLEASE_LUA_QUEUE_ACQUIRE R"lua(
  end
end

local answer = acquire()
answer[#answer] = ARGV[#ARGV]  -- the included script has taken an argument of the reads for the request's ID
if answer[1] ~= 'granted' then return answer end

local function read(keys, args)
  local last_word = #args - 2
)lua" REDLEASE_LUA_LIB_GUARDED R"lua(
)lua" REDLEASE_LUA_LIB_READ R"lua(
end

-- An error would tell the client that nothing was granted. It gets to see any failure when it sends the reads alone.
local has_read, reply = pcall(read, KEYS, ARGV)
if not has_read or reply[1] ~= 'done' and reply[1] ~= 'large' then return answer end
for i = 2, #answer do reply[#reply + 1] = answer[i] end
return reply
)lua"

#define REDLEASE_LUA_DATA_READ R"lua(-- Runs an application's commands that only read, and only if it still holds its leases. There may be none.
--
-- lib/guarded.lua describes the keys, the arguments and the reply. The last key never exists.
local function read(keys, args)
  local first_key, first_argument, last_word = 1, 1, #args - 1
)lua" REDLEASE_LUA_LIB_GUARDED R"lua(
)lua" REDLEASE_LUA_LIB_READ R"lua(
end

-- A replica may lack the latest writes. It gives itself away by refusing this command, which changes nothing. Other
-- refusals must not fail a read, so only that one is repeated by redis.call, which ends the script with it.
local absent_key = KEYS[#KEYS]
local probe = redis.pcall('PEXPIRE', absent_key, '1')
if type(probe) == 'table' and string.find(probe.err, 'READONLY You') then redis.call('PEXPIRE', absent_key, '1') end

local reply = read(KEYS, ARGV)
reply[#reply + 1] = ARGV[#ARGV]
return reply
)lua"

#define REDLEASE_LUA_DATA_WRITE R"lua(-- Runs an application's commands at most once, and only if it still holds its leases. For Client::update, it then
-- releases them. Redis runs one script at a time, so no lease can pass to somebody else in between.
--
-- lib/guarded.lua describes the keys, the arguments and the reply, and lib/release_after_write.lua those that follow.
-- The last key is that of the write's record. It is missing until the write has run, so a cluster refuses the whole
-- script while its slot migrates. It would otherwise refuse a command whose key the one before has deleted.
local keys, args, first_key, first_argument = KEYS, ARGV, 1, 1
local write_record = keys[#keys]
local deadline_ms = args[#args - 1] + 0  -- the Unix time after which the write is refused. Each repeat has the same
)lua" REDLEASE_LUA_LIB_GUARDED R"lua(
local releases = args[#args - 2] ~= 'keep'
local last_word = releases and #args - 4 - 2 * lease_count or #args - 3

local function find_refusal()
  local is_write = true
)lua" REDLEASE_LUA_LIB_LEASE_CHECKS R"lua(
)lua" REDLEASE_LUA_LIB_COMMAND_CHECKS R"lua(
  for i = 1, watched_count do
    if redis.call('PTTL', keys[first_data_key + i - 1]) == -2 then return {'expired', '', i} end
  end
end

-- Returns the outcome, the size of its replies, and whether this run has found the leases held.
local function write()
)lua" REDLEASE_LUA_LIB_WRITE_RECORD R"lua(
)lua" REDLEASE_LUA_LIB_EXACT_REPLIES R"lua(
)lua" REDLEASE_LUA_LIB_COMMANDS R"lua(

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
)lua" REDLEASE_LUA_LIB_RELEASE_AFTER_WRITE R"lua(
end
reply[#reply + 1] = args[#args]
return reply
)lua"

#define REDLEASE_LUA_EXCLUSIVE_ADOPT R"lua(-- Renews a lease whose token came from another process, and tells its fence. A lease with a min_hold is renewed by this
-- script too, since its key remains after the release, and only meta says that its token is revoked.
--
-- The replies are "adopted, fence", gone, taken and no_fence_left.

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_META R"lua(
)lua" REDLEASE_LUA_LIB_EXTEND R"lua(

local token, ttl_ms, retention_ms, request_id = unpack(ARGV)

local owner = redis.call('GET', key)
if not owner then return {'gone', request_id} end
if owner ~= token then return {'taken', request_id} end

local request = {token = token, ttl_ms = tonumber(ttl_ms), fence_floor = 0, holder_name = ''}
local fence, reason = repeat_exclusive_grant(request, tonumber(retention_ms), server_time_us())
if reason == 'revoked' then return {'gone', request_id} end
if not fence then return {'no_fence_left', request_id} end
return {'adopted', fence, request_id}
)lua"

#define REDLEASE_LUA_EXCLUSIVE_FREE R"lua(-- Deletes a lease that the caller holds, without looking at the queue. It is sent while a cluster moves the lease's
-- slot, when only scripts with a single key can run. The first waiter finds the lease free with its next request.
local key = KEYS[1]
local token, request_id = unpack(ARGV)

local owner = redis.call('GET', key)
if not owner then return {'gone', request_id} end
if owner ~= token then return {'taken', request_id} end
redis.call('DEL', key)
return {'released', request_id}
)lua"

#define REDLEASE_LUA_EXCLUSIVE_TOUCH R"lua(-- Writes a lease again without changing it, because WAIT counts only what its own connection has written.
--
-- The replies are "touched, remaining_ms", which is -1 if the key never expires, and not_held.
local key = KEYS[1]
local token, request_id = unpack(ARGV)

-- GET fails if the key is a hash of shares, and then the lease is not the caller's either.
if redis.pcall('GET', key) ~= token then return {'not_held', request_id} end

local remaining_ms = redis.call('PTTL', key)
if remaining_ms > 0 then redis.call('PEXPIRE', key, string.format('%.0f', remaining_ms)) end
if remaining_ms < 0 then redis.call('SET', key, token) end
return {'touched', remaining_ms, request_id}
)lua"

#define REDLEASE_LUA_FENCED_GET R"lua(-- Reads the value that fenced/set.lua has written.
--
-- Unless `fence` is 'none', it is checked and stored as by a write, even if there is no value yet. So no former holder
-- can change the value after this read.
local key = KEYS[1]
local fence, request_id = unpack(ARGV)

local highest = redis.call('HGET', key, 'fence')
if highest then
  local version = redis.call('HGET', key, 'version')
  if version ~= '1' or not string.match(highest, '^%d+$') then return {'not_a_fenced_value', request_id} end
elseif redis.call('EXISTS', key) == 1 then
  return {'not_a_fenced_value', request_id}
end

local value = redis.call('HGET', key, 'value')
if fence ~= 'none' then
  if highest and tonumber(highest) > tonumber(fence) then return {'stale', highest, request_id} end
  redis.call('HSET', key, 'version', '1', 'fence', fence)
end
if not value then return {'missing', request_id} end
return {'found', value, request_id}
)lua"

#define REDLEASE_LUA_FENCED_SET R"lua(-- Writes a value, unless a writer with a higher fence has been there before.
--
-- The key is a hash with the fields version, fence, value, writer and sequence. Any other key is left alone.
local key = KEYS[1]
local fence, value, writer_id, sequence, request_id = unpack(ARGV)

local highest = redis.call('HGET', key, 'fence')
if highest then
  local version = redis.call('HGET', key, 'version')
  if version ~= '1' or not string.match(highest, '^%d+$') then return {'not_a_fenced_value', request_id} end
  if tonumber(highest) > tonumber(fence) then return {'stale', highest, request_id} end
elseif redis.call('EXISTS', key) == 1 then
  return {'not_a_fenced_value', request_id}
end

-- A request that has timed out can still arrive after the later ones of its process, and must not replace their value.
-- We skip it, and reply as if it had come just before them. Only writes with the same fence are compared. A read can
-- raise the field `fence`, so the field `writer` has its own copy.
local writer = fence .. ' ' .. writer_id
if redis.call('HGET', key, 'writer') == writer then
  local last_sequence = tonumber(redis.call('HGET', key, 'sequence')) or 0
  if last_sequence > tonumber(sequence) then return {'written', fence, request_id} end
end
redis.call('HSET', key, 'version', '1', 'fence', fence, 'value', value, 'writer', writer, 'sequence', sequence)
return {'written', fence, request_id}
)lua"

#define REDLEASE_LUA_LIB_ADMIT R"lua(-- Admitting requests and waiters of any kind to a name that is free or has shares.
--
-- A `lease` is a result of read_lease with its totals. Here a lease of type 'string' is one whose exclusive holder has
-- just left, or one that has just been granted: the totals tell which. A release may add `is_brief` for
-- is_recent_grant.

-- Grants a request of any kind that fits. Returns what grant_share or grant_exclusive returns.
local function grant_request(lease, request, retention_ms, now_us)
  if share_of(request.token) ~= 'exclusive' then return grant_share(lease, request, retention_ms, now_us) end
  local condition = lease.type == 'none' and 'NX' or 'XX'
  local fence, reason = grant_exclusive(request, condition, retention_ms, now_us, lease.totals.fence)
  if not fence then return nil, reason end
  lease.type, lease.owner = 'string', request.token
  count_holder(lease.totals, request.token, 0)
  return fence
end

-- Grants to the waiters at the head of the queue for as long as they fit. An entry of `caller.token` ends the search if
-- `caller.is_asking`, and is dropped otherwise. No refusal ends the script here. The result has:
--   is_open         nobody is ahead of the caller any more
--   head            the waiter at which the search has ended, if any
--   notify_failed   a waiter was granted its share, but could not be told
local function admit_waiters(lease, caller, retention_ms, now_us)
  local function is_waiting(waiter)
    if waiter.token == caller.token then return caller.is_asking end
    -- After a cluster's slot has moved, a waiter may have two entries, and must get only one share.
    if lease.type == 'shares' and redis.pcall('HGET', key, waiter.token) then return false end
    return is_alive(waiter, now_us)
  end
  local function grant(waiter)
    return grant_request(lease, waiter, retention_ms, now_us)
  end
  local function set_ttl(waiter, ttl_ms)
    if lease.type == 'string' then
      redis.call('PEXPIRE', key, digits(ttl_ms))
      return
    end
    local _, granted = parse_share(redis.call('HGET', key, waiter.token), now_us)
    rewrite_share(waiter.token, granted, ttl_ms, now_us)
    lease.totals.sweep_ms = math.min(lease.totals.sweep_ms, math.floor(now_us / 1000) + ttl_ms)
    redis.call('HSET', key, TOTALS_FIELD, format_totals(lease.totals))
  end

  local is_quick
  local function serve(waiter)
    -- This is decided once, since each grant here would be a recent one for the next.
    if is_quick == nil then
      lease.totals.fence = lease.totals.fence or read_last_fence()
      if not lease.totals.fence then return nil end
      -- Of several holders, the one that has just left counts. The others may have come much later.
      local own_fence = lease.own_share and tonumber(string.match(lease.own_share, ' (%d+)'))
      is_quick = is_recent_grant(own_fence or lease.totals.fence, now_us, lease.is_brief)
    end
    return hand_over(waiter, is_quick, grant, set_ttl, retention_ms, now_us)
  end

  local result = {}
  local has_granted = false
  while lease.totals.permits < lease.totals.limit do
    local waiter, gave_up = first_waiter(is_waiting)
    result.head = waiter
    if not waiter then
      -- If more waiters can be admitted than one request looks at, the request of the next one goes on from here.
      if gave_up and has_granted then wake_first_waiters() end
      result.is_open = not gave_up
      break
    end
    if waiter.is_newer then
      -- Only a later version's script knows what this waiter needs, so it keeps its turn and is told to ask.
      if waiter.channel_id then publish(waiter.channel_id, 'ask') end
      break
    end
    if not fits(lease.totals, waiter.token) then break end

    -- If a waiter cannot be served, the caller goes ahead, and its own attempt will report why.
    local outcome = waiter.token ~= caller.token and serve(waiter)
    if not outcome then
      result.is_open = true
      break
    end
    result.head = nil
    has_granted = true
    if outcome == 'not_notified' then result.notify_failed = true end
  end
  -- Nobody announces that a reservation has expired, so the next waiter must find out when that will be.
  if has_granted and not is_quick then wake_first_waiters(1) end
  return result
end
)lua"

#define REDLEASE_LUA_LIB_ANNOUNCE R"lua(-- Telling the waiters of a quorum, which has no queue, that a lease is free.

-- Publishes how many waiters there are. Each of them asks after a random backoff, which grows with that number.
-- Returns whether there are any.
local function announce_free()
  local channel = 'redlease:notify:free:' .. key
  local subscribers = redis.pcall('PUBSUB', 'NUMSUB', channel)[2] or 0
  if subscribers == 0 then return false end
  redis.pcall('PUBLISH', channel, subscribers)
  return true
end
)lua"

#define REDLEASE_LUA_LIB_BLESS R"lua(-- Protecting a lease from eviction, which Redis can do from 8.12 on.

-- Call this after the lease's key has been written. It stays protected until it is deleted or expires. The permission
-- is checked first, since the server would log each refusal.
local function bless_key()
  if (redis.REDIS_VERSION_NUM or 0) < 0x080c00 then return end
  local is_known, is_allowed = pcall(redis.acl_check_cmd, 'BLESS', 'SET', key, 'NO-EVICT')
  if is_known and is_allowed then
    redis.set_repl(redis.REPL_NONE)  -- a replica that does not know BLESS would drop the whole grant, yet confirm it
    redis.pcall('BLESS', 'SET', key, 'NO-EVICT')
    redis.set_repl(redis.REPL_ALL)
  end
end
)lua"

#define REDLEASE_LUA_LIB_BUSY R"lua(-- The STATE in a busy reply, which says why the caller has not got the name.

-- Describes an exclusive holder for a busy reply. The client reads the holder's name from meta.
local function held_by(owner)
  local remaining_ms = redis.call('PTTL', key)
  local meta = redis.pcall('GET', meta_key)
  if type(meta) ~= 'string' then meta = '' end
  return {'held', remaining_ms, shortened(owner), meta}
end

-- Describes a name that nobody holds for a busy reply, given the reason why it was not granted.
local function not_granted_because(reason)
  if reason ~= 'newer_format' then return {'free'} end
  local remaining_ms = redis.call('PTTL', meta_key)
  return {'newer_format', remaining_ms}
end
)lua"

#define REDLEASE_LUA_LIB_COMMAND_CHECKS R"lua(-- Part of a function, from which it returns 'refused' with a reason if MULTI would refuse one of the application's
-- commands, or if that of a read may write.
--
-- The client checks the commands that it knows. If it is not sure about one, it puts '?' and "ARITY FULL_NAME" in front
-- of its number of words. Then the server is asked, and ARITY counts only if this user may not ask.
local at, follows_write = first_command, false  -- only a failure behind a write would leave something half done
while at <= last_word do
  local arity, full_name = -1, nil
  if args[at] == '?' then at, arity, full_name = at + 2, args[at + 1]:match('(%S+) (.*)') end
  local count, name = args[at] + 0, args[at + 1]
  local may_run = (full_name or follows_write) and redis.acl_check_cmd  -- Redis 6 lacks this

  if full_name or follows_write and not may_run then
    local info, flags = redis.pcall('COMMAND', 'INFO', may_run and full_name or name)[1], {}
    if info == false then return {'refused', '', 'ERR unknown command ' .. name} end
    for _, flag in ipairs(info and info[3] or {}) do flags[flag.ok or flag] = true end
    arity = info and info[2] or arity + 0
    local has_arity = count == arity or arity < 0 and count >= -arity
    if not has_arity then return {'refused', '', 'ERR wrong number of words for ' .. name} end
    if flags.noscript then return {'refused', '', 'ERR a script may not run ' .. name} end
    if not (is_write or flags.readonly) then return {'refused', '', 'ERR not known to be read-only: ' .. name} end
  end
  if follows_write and may_run then
    local is_known, is_allowed = pcall(may_run, unpack(args, at + 1, at + count))
    if not is_known then return {'refused', '', 'ERR unknown command ' .. name} end
    if not is_allowed then return {'refused', '', 'NOPERM this user may not run this ' .. name} end
  end
  at, follows_write = at + count + 1, is_write
end
)lua"

#define REDLEASE_LUA_LIB_COMMANDS R"lua(-- Running an application's commands, up to the first that fails.

-- `call` runs one command, as redis.pcall does. The outcome is 'done' with the replies, 'failed' with an error and the
-- position of its command, or 'too_large' if no connection could take the replies. With 'done', their size follows.
local function run_commands(call)
  local MAX_SIZE = 15 * 2^20
  local size, start = 0, first_command
  local outcome = {'done', '', nil, nil, nil, nil, nil, nil}  -- with room to spare, since growing a table is slow
  while start <= last_word do
    if args[start] == '?' then start = start + 2 end  -- see lib/command_checks.lua
    local last = start + args[start]
    local reply = call(unpack(args, start + 1, last))
    if type(reply) == 'table' and reply.err then return {'failed', '', reply.err, #outcome - 1}, 0 end
    local exact, reply_size = exact_reply(reply, start + 1, 1)
    outcome[#outcome + 1], size, start = exact, size + reply_size, last + 1
  end
  if size > MAX_SIZE then return {'too_large', ''}, 0 end
  return outcome, size
end
)lua"

#define REDLEASE_LUA_LIB_ENDING R"lua(-- What happens to meta and the key when a lease ends.

-- Lets meta expire one retention after the lease, which ends in ends_in_ms, or one retention after the clock has
-- reached its fence, if that is later. Nothing changes if `token` is given and meta describes another grant.
-- Refusals are ignored, since the lease has been released already and meta only lives longer.
local function expire_meta(token, ends_in_ms, retention_ms)
  local text = redis.pcall('GET', meta_key)
  local meta = parse_meta(text, token)
  if type(text) ~= 'string' or meta.is_newer or (token and not meta.granted_us) then return end
  local has_time, now_us = pcall(server_time_us)
  if not has_time then return end
  local needed_ms = math.max(ends_in_ms, ms_until_fence(meta.fence, now_us))
  redis.pcall('PEXPIRE', meta_key, digits(needed_ms + retention_ms))
end

-- Marks a token as revoked in meta, and keeps the last fence. The mark is written even if the token was never granted.
-- If the server refuses that, this returns the text that meta should have got.
local function revoke_token(token, retention_ms)
  local text = redis.pcall('GET', meta_key)
  local meta = parse_meta(text, token)
  if meta.is_revoked then return end
  local revoked = 'v1 ' .. digits(meta.fence) .. ' ' .. token .. ' ' .. digits(meta.granted_us or 0) .. '-'
  revoked = revoked .. (meta.holder_name or '')
  local expiry = type(text) == 'string' and {'KEEPTTL'} or {'PX', digits(retention_ms)}
  if not is_error(redis.pcall('SET', meta_key, revoked, unpack(expiry))) then return end

  -- A full server refuses SET only as a script's first write. PEXPIRE counts as one, even if meta is missing.
  local remaining_ms = tonumber(redis.pcall('PTTL', meta_key))
  if remaining_ms then redis.pcall('PEXPIRE', meta_key, digits(math.max(remaining_ms, retention_ms))) end
  if is_error(redis.pcall('SET', meta_key, revoked, unpack(expiry))) then return revoked end
end

-- Lets the key expire min_hold_ms after its grant, and returns in how many ms that is. If that time has passed, it
-- changes nothing and returns nil. If meta has lost the time of the grant, the min_hold counts from now.
local function keep_for_min_hold(granted_us, min_hold_ms)
  if min_hold_ms == 0 then return nil end
  local now_us = server_time_us()
  local held_ms = math.max(0, now_us - (granted_us or now_us)) / 1000
  local remaining_ms = math.ceil(min_hold_ms - held_ms)
  if remaining_ms <= 0 then return nil end
  redis.call('PEXPIRE', key, digits(remaining_ms))
  return remaining_ms
end
)lua"

#define REDLEASE_LUA_LIB_EXACT_REPLIES R"lua(-- Passing the replies of an application's commands through Lua, which rounds any integer from 2^53 on.

-- Returns a reply of the command whose name is args[name_at], and its size, in which each element counts 32 bytes more
-- than its text. A rounded counter is read again as text, and other rounded numbers become errors.
local function exact_reply(reply, name_at, depth)
  local kind = type(reply)
  if kind == 'string' then return reply, 32 + #reply end
  if kind == 'number' and (reply >= 2^53 or reply <= -2^53) then
    local name = string.upper(args[name_at])
    if name == 'HINCRBY' then reply = redis.pcall('HGET', args[name_at + 1], args[name_at + 2]) end
    if string.find(name, '^[DI][EN]CRB?Y?$') then reply = redis.pcall('GET', args[name_at + 1]) end
    if type(reply) ~= 'string' then reply = {err = 'INEXACT this has run, but Lua has rounded its reply'} end
    return reply, 96
  end
  if kind ~= 'table' then return reply, 32 end
  if reply.ok or reply.err then return reply, 32 + #(reply.ok or reply.err) end

  local size = depth > 7 and math.huge or 32  -- hiredis cannot read more levels
  for i = 1, #reply do
    local element, element_size = exact_reply(reply[i], name_at, depth + 1)
    reply[i], size = element, size + element_size
  end
  return reply, size
end
)lua"

#define REDLEASE_LUA_LIB_EXTEND R"lua(-- Extending what a holder has already: an exclusive lease, and meta.

-- Lets an exclusive lease last for at least ttl_ms, by the same rules as renew.lua.
local function extend_key(ttl_ms)
  local remaining_ms = redis.call('PTTL', key)
  redis.call('PEXPIRE', key, digits(math.max(remaining_ms, ttl_ms)))
end

-- Lets meta outlive a lease that has just been extended to ttl_ms. A grant leaves one retention to spare, and meta is
-- written again only when half of that is used up. A refusal is ignored, since the lease itself does not need meta.
local function extend_meta(ttl_ms, retention_ms)
  local remaining_ms = tonumber(redis.pcall('PTTL', meta_key))
  if remaining_ms and remaining_ms >= 0 and remaining_ms < ttl_ms + 1.5 * retention_ms then
    redis.pcall('PEXPIRE', meta_key, digits(ttl_ms + 2 * retention_ms))
  end
end

-- Extends the exclusive lease that the request's token has already, and returns its fence. The reason is 'revoked' if
-- the token has been released. A lease that meta does not describe gets a new fence: either meta was lost, or the lease
-- was taken without a fence.
local function repeat_exclusive_grant(request, retention_ms, now_us)
  local meta = parse_meta(redis.call('GET', meta_key), request.token)
  if meta.is_revoked then return nil, 'revoked' end
  extend_key(request.ttl_ms)
  if not meta.granted_us then return issue_fence(request, request.ttl_ms, retention_ms, now_us, meta.fence) end
  extend_meta(request.ttl_ms, retention_ms)
  return meta.fence
end
)lua"

#define REDLEASE_LUA_LIB_EXTEND_SHARE R"lua(-- Changing when a share expires.

-- Lets a token's share expire in remaining_ms.
local function rewrite_share(token, grant, remaining_ms, now_us)
  -- The key's expiry comes first: a server whose memory is full refuses HSET only as a script's first write.
  redis.call('PEXPIRE', key, digits(covering_ttl_ms(remaining_ms)))
  redis.call('HSET', key, token, format_share(remaining_ms, grant, now_us))
end

-- Lets the token's share last for at least ttl_ms, and returns its GRANT. Returns nil if it has no live share.
local function extend_share(lease, token, ttl_ms, now_us)
  if not lease.own_share then return nil end
  local remaining_ms, grant = parse_share(lease.own_share, now_us)
  if remaining_ms < 0 then return nil end
  rewrite_share(token, grant, math.max(remaining_ms, ttl_ms), now_us)
  return grant
end
)lua"

#define REDLEASE_LUA_LIB_FOREIGN R"lua(-- Telling a lock from an application's data, before a break deletes it.

-- Returns whether a value has a size that the lock of any library could have.
local function has_size_of_lock(value)
  return #value > 0 and #value <= MAX_TOKEN_SIZE
end

-- Returns whether a value is one of our tokens. Those have 16 hexadecimal digits, a dot, and 32 more. A token of
-- another form is ours if meta names it, which it does after that token was adopted.
local function is_our_token(value)
  local process_id, random_part = string.match(value, '^(%x+)%.(%x+)$')
  if process_id and #process_id == 16 and #random_part == 32 then return true end
  return parse_meta(redis.pcall('GET', meta_key), value).granted_us ~= nil
end
)lua"

#define REDLEASE_LUA_LIB_GRANT_SHARE R"lua(-- Deciding whether a request fits beside a name's shares, and granting a share.

-- The rule of admission: all holders are of one kind, and all their permits fit into the lowest of their limits.
local function fits(totals, token)
  if totals.holders == 0 then return true end
  local kind, permits, limit = share_of(token)
  return kind == totals.kind and totals.permits + permits <= math.min(limit, totals.limit)
end

-- Grants a share to a request that fits. Returns its fence, and its slot if it is a single permit of a semaphore.
-- Otherwise it returns nil and the reason of issue_fence.
local function grant_share(lease, request, retention_ms, now_us)
  local totals = lease.totals
  local key_ttl_ms = request.ttl_ms
  local min_meta_ttl_ms = 0
  if totals.holders > 0 then
    key_ttl_ms = covering_ttl_ms(request.ttl_ms)
    -- The other holders count on the time that meta has, which may come from a longer retention than this one.
    min_meta_ttl_ms = redis.call('PTTL', meta_key)
  end
  local fence, reason = issue_fence(request, key_ttl_ms, retention_ms, now_us, totals.fence, min_meta_ttl_ms)
  if not fence then return nil, reason end

  -- The expiry comes first, so that a user who may not set one writes no share that would stay for ever.
  redis.call('PEXPIRE', key, digits(key_ttl_ms))
  if lease.type == 'string' then
    redis.call('DEL', key)
    lease.type = 'none'
  end

  local kind, permits = share_of(request.token)
  local grant, slot = digits(fence), nil
  if kind == 'semaphore' and permits == 1 then
    slot = take_slot(totals)
    grant = string.format('%s/%d', grant, slot)
  end
  local share, details = format_share(request.ttl_ms, grant, now_us), digits(now_us) .. ' ' .. request.holder_name
  redis.call('HSET', key, request.token, share, grant, details)

  -- The totals change only now, because a hand-over goes on with them if the server has refused the share.
  totals.fence = fence
  count_holder(totals, request.token, math.floor(now_us / 1000) + request.ttl_ms)
  redis.call('HSET', key, TOTALS_FIELD, format_totals(totals))
  if lease.type == 'none' then redis.call('PEXPIRE', key, digits(key_ttl_ms)) end
  bless_key()
  lease.type = 'shares'
  return fence, slot
end

-- Returns the STATE for a busy reply if the name has shares. `first_token` is that of a waiter that is held up too, or
-- empty. The client works out from the shares when it will fit. Of many, it learns only when one may have expired.
local function shared_by(totals, first_token, now_us)
  local MAX_LISTED_SHARES = 15
  local shares = {}
  if totals.holders <= MAX_LISTED_SHARES then shares = list_shares(now_us) end
  local sweep_in_ms = math.max(0, ms_until_sweep(totals, now_us))
  return {'shared', totals.kind, totals.holders, totals.permits, totals.limit, sweep_in_ms, first_token, shares,
    totals.fence}
end
)lua"

#define REDLEASE_LUA_LIB_GUARDED R"lua(-- The request and the reply of the scripts in ../data.
--
-- From first_key on, KEYS has the key and the meta key of each lease, and the keys of the commands. From first_argument
-- on, ARGV has the number of leases, the number of watched keys, 'bulk' or '', the owner token and the fence of each
-- lease, and each command as its number of words and those words. The watched keys are the first of the commands'.
--
-- An outcome is an array of a word, a note, and values that depend on the word. The note is empty in a record.
local lease_count, watched_count = args[first_argument] + 0, args[first_argument + 1] + 0
local first_data_key, first_command = first_key + 2 * lease_count, first_argument + 3 + 2 * lease_count
-- Larger replies must not travel on the connection that all calls share. The client then asks on another one.
local max_size = args[first_argument + 2] == 'bulk' and math.huge or 65536
)lua"

#define REDLEASE_LUA_LIB_HAND_OVER R"lua(-- Granting an exclusive lease, and handing a lease of any kind to the first waiter.

-- Grants an exclusive lease. `condition` is 'NX' if the key is missing, and 'XX' if the lease replaces its last holder.
-- The key is written last, so nothing has been granted if a command fails. Returns the fence, or else nil and the
-- reason: 'no_fence_left', 'newer_format', or 'raced' on a server that interleaves scripts.
local function grant_exclusive(request, condition, retention_ms, now_us, last_fence)
  local fence, reason = issue_fence(request, request.ttl_ms, retention_ms, now_us, last_fence)
  if not fence then return nil, reason end
  if not redis.call('SET', key, request.token, condition, 'PX', digits(request.ttl_ms)) then return nil, 'raced' end
  bless_key()
  return fence
end

-- Returns whether the grant with this fence was made in the last 100 ms. Grants in quick succession put the fence a
-- little ahead of the clock. If a fence_floor has put it far ahead, it does not tell its age.
--
-- A holder that had to claim its grant got it a round trip later than the fence says. If that counted, each claim could
-- make the next one necessary. So `is_brief` tells that the holder counts less than 100 ms from its claim. That allows
-- only for one such round trip, since its release may have been long on the way.
local function is_recent_grant(fence, now_us, is_brief)
  return math.abs(clock_fence(now_us) - fence) < FENCES_PER_SECOND / (is_brief and 5 or 10)
end

-- Returns the last fence for a hand-over, or nil if meta has a later format. Any other content is going to be replaced.
local function read_last_fence()
  local meta = parse_meta(redis.pcall('GET', meta_key))
  if not meta.is_newer then return meta.fence end
end

-- Takes the first waiter out of the queue, grants it the lease, and tells it so.
--
-- The waiter may be frozen, and nobody could then work until its ttl is over. So the lease is only reserved for a
-- moment, and the waiter claims its ttl with a request. That round trip would slow down a lease which changes hands
-- quickly, so with `is_quick` the waiter gets its ttl at once.
--
-- grant(waiter) writes the grant, and returns its fence and perhaps a slot. set_ttl(waiter, ttl_ms) changes the ttl of
-- that grant afterwards. The result is 'notified' or 'not_notified', or nil if the waiter could not be served and has
-- kept its place. No refusal ends the script here, because the caller's own release or acquire must go on.
local function hand_over(waiter, is_quick, grant, set_ttl, retention_ms, now_us)
  local CLAIM_MS = 1500
  if not pop_entry() then return nil end

  -- A waiter that cannot be told has to find its grant by polling. The lease is reserved for it for half its lifetime,
  -- which is more than the time between two of its requests. It gets its full ttl when it asks.
  local reservation_ms = math.floor(waiter.lifetime_ms / 2)
  if not waiter.is_subscribed then
    waiter.ttl_ms = reservation_ms
  elseif not is_quick then
    waiter.ttl_ms = math.min(waiter.ttl_ms, CLAIM_MS)
  end

  local has_finished, fence, slot = pcall(grant, waiter)
  if not has_finished or not fence then
    redis.pcall('ZADD', queue_key, digits(waiter.arrival_us), waiter.entry)
    redis.pcall('PEXPIRE', queue_key, queue_ttl_ms(waiter.lifetime_ms, retention_ms))
    return nil
  end
  forget_heartbeat(waiter)

  if not waiter.channel_id then return 'notified' end  -- it polls anyway
  if not waiter.is_subscribed then
    publish(waiter.channel_id, 'ask')  -- the server does not tell whether it listens, so it is told to ask
    return 'not_notified'
  end
  local message = 'claim'
  if is_quick then
    local fence_and_slot = digits(fence)
    if slot then fence_and_slot = fence_and_slot .. '/' .. slot end
    local granted = fence_and_slot .. ' ' .. digits(now_us)
    -- Only somebody who knows the token can compute the proof, for this grant or for any other. The token comes last,
    -- because a SHA-1 can be extended to that of a longer text by somebody who does not know how the text begins.
    message = granted .. ' ' .. redis.sha1hex(granted .. ' ' .. key .. ' ' .. waiter.token)
  end
  if publish(waiter.channel_id, message) then return 'notified' end
  pcall(set_ttl, waiter, reservation_ms)
  return 'not_notified'
end

-- Hands an exclusive lease to the first waiter. `condition` is that of grant_exclusive, `is_brief` of is_recent_grant.
local function hand_over_exclusive(first, condition, retention_ms, now_us, is_brief)
  local last_fence = read_last_fence()
  if not last_fence then return nil end
  local function grant(waiter)
    return grant_exclusive(waiter, condition, retention_ms, now_us, last_fence)
  end
  local function set_ttl(_, ttl_ms)
    redis.call('PEXPIRE', key, digits(ttl_ms))
  end
  local is_quick = is_recent_grant(last_fence, now_us, is_brief)
  local outcome = hand_over(first, is_quick, grant, set_ttl, retention_ms, now_us)
  -- Nobody announces that a reservation has expired, so the next waiter must find out when that will be.
  if outcome == 'notified' and not is_quick then wake_first_waiters(1) end
  return outcome
end
)lua"

#define REDLEASE_LUA_LIB_JOIN R"lua(-- Joining the queue, and staying in it.

-- Gives a waiter a place in the queue, or keeps it alive there. The waiter has a token, entry, lifetime_ms, channel_id
-- and arrival_us, which is 0 until a reply has told it. It repeats its arrival in each request, so it gets its place
-- back if the entry was lost. Returns that arrival, and how many waiters are ahead.
local function join_queue(waiter, retention_ms, now_us)
  local entry, other_form = waiter.entry, without_channel(waiter.entry)
  if waiter.channel_id == '-' then entry, other_form = other_form, entry end
  local ttl_ms = queue_ttl_ms(waiter.lifetime_ms, retention_ms)
  local knows_arrival = waiter.arrival_us ~= 0

  -- A server whose memory is full refuses ZADD only as a script's first write, and a waiter must not lose its place.
  if knows_arrival then redis.pcall('PEXPIRE', queue_key, ttl_ms) end

  -- If the reply to its first request was lost, the waiter is in the queue already, in either form.
  local other_score = other_form ~= entry and redis.pcall('ZSCORE', queue_key, other_form)
  local arrival_us = waiter.arrival_us
  if not knows_arrival then arrival_us = tonumber(other_score) or now_us end
  local added = redis.call('ZADD', queue_key, 'NX', digits(arrival_us), entry)
  if other_score then redis.call('ZREM', queue_key, other_form) end
  if added == 0 and not knows_arrival then arrival_us = tonumber(redis.pcall('ZSCORE', queue_key, entry)) or now_us end

  -- A queue without an expiry would stay for ever. So the entry is taken back, and redis.call reports the refusal.
  if is_error(redis.pcall('PEXPIRE', queue_key, ttl_ms)) then
    redis.pcall('ZREM', queue_key, entry)
    redis.call('PEXPIRE', queue_key, ttl_ms)
  end

  if knows_arrival and needs_heartbeat(arrival_us, waiter.lifetime_ms, now_us) then
    local written = redis.pcall('HSET', seen_key, waiter.token, digits(now_us / 1000 + waiter.lifetime_ms))
    if not is_error(written) then redis.pcall('PEXPIRE', seen_key, ttl_ms) end
  end
  return arrival_us, tonumber(redis.pcall('ZRANK', queue_key, entry)) or 0
end

-- Returns whether a grant could be announced on a channel: 'reachable', 'unsubscribed', 'unknown' or 'publish_refused'.
-- Some servers refuse PUBLISH only in scripts, so the action 'join_and_probe' tries it on a channel that nobody uses.
local function subscription_state(channel_id, action)
  if channel_id == '-' then return 'reachable' end  -- this waiter polls, and expects no message
  local subscribers = count_subscribers(channel_id)
  if subscribers == 0 then return 'unsubscribed' end
  if action == 'join_and_probe' then
    local _, is_sharded = channel_name(channel_id)
    if not publish(is_sharded and 'probe:' or 'probe', '') then return 'publish_refused' end
  end
  if not subscribers then return 'unknown' end
  return 'reachable'
end
)lua"

#define REDLEASE_LUA_LIB_LEASE R"lua(-- The keys of a lease, the server's clock, and the functions that most scripts need.

-- Each script gets the keys in this order, and only as many as it uses. docs/protocol.md describes their contents.
local key, meta_key, queue_key, seen_key = unpack(KEYS)

local MAX_TOKEN_SIZE = 256

-- Returns whether a reply of redis.pcall is an error.
local function is_error(reply)
  return type(reply) == 'table' and reply.err ~= nil
end

-- Returns whether a reply of redis.pcall is an error other than "the key has another type".
local function is_refusal(reply)
  return is_error(reply) and not string.find(reply.err, 'WRONGTYPE ')
end

-- Writes a whole number with all its digits. Lua and some servers would write a large one with an exponent.
-- The format %d is faster, but a server with 32 bits cannot use it for large numbers.
local function digits(number)
  if number < 2^31 then return string.format('%d', number) end
  return string.format('%.0f', number)
end

local function server_time_us()
  local time = redis.call('TIME')
  return tonumber(time[1]) * 1000000 + tonumber(time[2])
end

-- The token of a semaphore's holder or of a reader ends with a plus sign and what it asks for.
local function is_share_token(token)
  return string.find(token, '+', 1, true) ~= nil
end

-- Returns enough of the key's value for the client to tell whose token it is. The value may be data of any size.
local function shortened(owner)
  return string.sub(owner, 1, MAX_TOKEN_SIZE + 1)
end
)lua"

#define REDLEASE_LUA_LIB_LEASE_CHECKS R"lua(-- Part of a function, from which it returns 'gone' or 'taken' with the position of the first lease that is not held.
for i = 1, lease_count do
  local key, meta_key = keys[first_key + 2 * i - 2], keys[first_key + 2 * i - 1]
  local token, fence = args[first_argument + 2 * i + 1], args[first_argument + 2 * i + 2]
  local stored_token = redis.pcall('GET', key)
  if stored_token ~= token then
    -- The key is a hash if readers or a semaphore have the name now. Any other error shows no loss, so it is raised.
    if stored_token and stored_token.err and not stored_token.err:find('WRONGTYPE ') then redis.call('GET', key) end
    return {stored_token and 'taken' or 'gone', '', i}
  end
  -- A delayed acquire can bring a token back after another holder, but meta then has another fence. Meta is "v1 FENCE
  -- OWNER_TOKEN TIME HOLDER", with a "-" in place of the last space if the key only remains after its release.
  local meta, grant = fence ~= '0' and redis.call('GET', meta_key), 'v1 ' .. fence .. ' '
  if meta and not (meta:sub(1, #grant) == grant and meta:find('^%d+ ', #grant + #token + 2)) then
    return {'taken', '', i}
  end
end
)lua"

#define REDLEASE_LUA_LIB_LOCK_DELAY R"lua(-- Closing a name whose last grant the server has lost, as in a restart without data or a failover.
--
-- The holder of that grant works on until a renewal tells it of the loss. Only a waiter can know that there is such a
-- holder, because it has seen a fence that the server no longer has. The lock delay looks like any other holder, so it
-- also keeps out callers that have not been waiting, and those of older versions.

local LOCK_DELAY_MS = 5000
local LOCK_DELAY_HOLDER = 'redlease-lock-delay'

-- Keeps the name busy for the lock delay if the server has forgotten `seen_fence`. `lease` is a result of read_lease,
-- with its totals unless it has an owner. The reply tells the waiter a new fence, so it does this once for each loss.
local function apply_lock_delay(lease, seen_fence, waiter_token, retention_ms, now_us)
  local meta = parse_meta(redis.pcall('GET', meta_key), lease.owner)
  local last_fence = lease.totals and lease.totals.fence or meta.fence
  if last_fence >= seen_fence or meta.is_newer then return end

  if lease.owner then
    -- An older snapshot has brought back an earlier lease. It is not replaced, because it could also be a newcomer's,
    -- with a fence from a clock that is behind. The key of another library or of a lease without a fence is left alone.
    local remaining_ms = meta.granted_us and redis.call('PTTL', key)
    if remaining_ms and remaining_ms >= 0 then extend_key(LOCK_DELAY_MS) end
    return
  end

  local token = string.rep('0', 16) .. '.' .. string.sub(redis.sha1hex(waiter_token .. digits(now_us)), 1, 32)
  -- The other shares may still be held, so they stay. Nothing fits beside one more, whose limit is 1.
  if lease.totals.holders > 0 then token = token .. '+1/1' end
  local request = {token = token, ttl_ms = LOCK_DELAY_MS, fence_floor = seen_fence, holder_name = LOCK_DELAY_HOLDER}
  grant_request(lease, request, retention_ms, now_us)
  -- An exclusive lease that counts as released has no leader.
  if lease.owner then revoke_token(token, retention_ms) end
end
)lua"

#define REDLEASE_LUA_LIB_META R"lua(-- The helper key meta, which describes the last grant of a name, and the fences that count on from it.
--
-- Meta is "v1 FENCE TOKEN GRANTED_US HOLDER". A "-" replaces the space before the holder once the token is revoked.
-- A revoked token has been released or broken, and a request of it that is still on its way must do nothing.

local FENCES_PER_SECOND = 2^20
local MAX_FENCE = 2^53 - 2  -- Lua counts exactly only up to 2^53

-- Parses any reply to a GET of meta. The result has the last fence, which is 0 if there is none. If the last grant went
-- to `token`, it also has granted_us, holder_name and is_revoked. A later format revokes every token, so that nothing
-- is granted and meta is not overwritten.
local function parse_meta(text, token)
  if type(text) ~= 'string' then return {fence = 0} end
  local fence, token_at = string.match(text, '^v1 (%d+) ?()')
  if not fence then
    local is_newer = string.find(text, '^v[2-9]') ~= nil
    return {fence = 0, is_newer = is_newer, is_revoked = is_newer}
  end
  fence = tonumber(fence)
  if not token or string.sub(text, token_at, token_at + #token) ~= token .. ' ' then return {fence = fence} end
  local granted_us, mark, holder_name = string.match(text, '^(%d+)([ -])(.*)', token_at + #token + 1)
  return {fence = fence, granted_us = tonumber(granted_us), holder_name = holder_name, is_revoked = mark == '-'}
end

-- Returns the fence that stands for a time of the server's clock.
local function clock_fence(time_us)
  local micros = time_us % 1000000
  return (time_us - micros) / 1000000 * FENCES_PER_SECOND + micros
end

-- Returns a fence above the last one and above the caller's floor, and no lower than the clock. The clock keeps fences
-- growing after meta has expired or was lost. Returns nil if there is no higher fence.
local function next_fence(last_fence, fence_floor, time_us)
  local fence = math.max(last_fence + 1, fence_floor + 1, clock_fence(time_us))
  if fence > MAX_FENCE then return nil end
  return fence
end

-- Returns how long the clock needs to reach a fence. Meta must last for that long, or the next fence could be lower.
local function ms_until_fence(fence, now_us)
  return math.max(0, math.ceil((fence - clock_fence(now_us)) / FENCES_PER_SECOND * 1000))
end

-- Records a grant, which has a fence, token, granted_us and holder_name, and whose key expires in key_ttl_ms.
-- Meta must outlive the key by the retention. It gets a second retention, so that few renewals need to extend it.
-- If min_meta_ttl_ms is given, meta lasts for at least that long.
local function write_meta(grant, key_ttl_ms, retention_ms, now_us, min_meta_ttl_ms)
  local text = string.format('v1 %.0f ', grant.fence) .. grant.token .. string.format(' %.0f ', grant.granted_us)
  local meta_ttl_ms = key_ttl_ms + 2 * retention_ms + ms_until_fence(grant.fence, now_us)
  if min_meta_ttl_ms then meta_ttl_ms = math.max(meta_ttl_ms, min_meta_ttl_ms) end
  redis.call('SET', meta_key, text .. grant.holder_name, 'PX', digits(meta_ttl_ms))
end

-- Issues the next fence for a request, and records it in meta. The lease's key is going to expire in key_ttl_ms.
-- A `request` is what the caller or a waiter asks for: it has a token, ttl_ms, fence_floor and holder_name.
-- `last_fence` saves reading meta, if the caller knows it. Returns the fence, or else nil and the reason.
local function issue_fence(request, key_ttl_ms, retention_ms, now_us, last_fence, min_meta_ttl_ms)
  if not last_fence then
    -- If meta has another type, the caller is told. A waiter is served by somebody else's request, so it is replaced.
    local text = redis.pcall('GET', meta_key)
    if is_error(text) and not request.entry then redis.call('GET', meta_key) end
    local meta = parse_meta(text)
    if meta.is_newer then return nil, 'newer_format' end
    last_fence = meta.fence
  end
  local fence = next_fence(last_fence, request.fence_floor, now_us)
  if not fence then return nil, 'no_fence_left' end
  local grant = {fence = fence, token = request.token, granted_us = now_us, holder_name = request.holder_name}
  write_meta(grant, key_ttl_ms, retention_ms, now_us, min_meta_ttl_ms)
  return fence
end
)lua"

#define REDLEASE_LUA_LIB_NOTIFY R"lua(-- Messages to waiters. Each waiter subscribes to a channel of its own, and its queue entry has that channel's ID.
--
-- The users of a server share these channels, so another tenant may hear a message, and publish an answer. No message
-- may therefore contain a token. A grant carries a proof instead (see hand_over.lua), and a waiter that gets any other
-- message only asks again.

-- Returns the name of a channel, and whether it is a shard channel, whose messages stay within a cluster's shard.
-- The ID of a shard channel ends with a colon. The name of meta follows it, and puts the channel into the lease's slot.
local function channel_name(channel_id)
  if string.sub(channel_id, -1) == ':' then return 'redlease:notify:' .. channel_id .. meta_key, true end
  return 'redlease:notify:' .. channel_id, false
end

-- Returns how many clients have received the message, or nil if the server refuses to publish.
local function publish(channel_id, message)
  local channel, is_sharded = channel_name(channel_id)
  if is_sharded then return tonumber(redis.pcall('SPUBLISH', channel, message)) end
  return tonumber(redis.pcall('PUBLISH', channel, message))
end

-- Returns how many clients subscribe to the channel, or nil if the server refuses to tell.
local function count_subscribers(channel_id)
  local channel, is_sharded = channel_name(channel_id)
  if is_sharded then return redis.pcall('PUBSUB', 'SHARDNUMSUB', channel)[2] end
  return redis.pcall('PUBSUB', 'NUMSUB', channel)[2]
end
)lua"

#define REDLEASE_LUA_LIB_QUEUE R"lua(-- Reading the queue, and taking waiters out of it.
--
-- The queue is a sorted set. An entry is "v1 TOKEN TTL_MS LIFETIME_MS FENCE_FLOOR CHANNEL_ID HOLDER", and its score is
-- the waiter's arrival. It has all that a grant needs, since another client's release makes that grant. A waiter that
-- polls has "-" as its channel ID. The hash `seen` has the heartbeats: for each token, until when its waiter is alive.
--
-- Most commands here use redis.pcall, because a user who may not use the queue can still acquire and release leases.

-- One request looks at no more than 512 entries, so that a long queue cannot block the server.
local entries_left = 512

-- Returns the waiter of an entry, or nil if the entry is malformed. Later formats begin with the same words, so that
-- each version can tell whether a waiter is alive.
local function parse_entry(entry, arrival_us)
  local version, token, ttl_ms, lifetime_ms, fence_floor, channel_id, holder_name =
    string.match(entry, '^v(%d) (%S+) (%d+) (%d+) (%d+) (%S+) (.*)$')
  if not version then return nil end
  return {
    entry = entry, arrival_us = tonumber(arrival_us), is_newer = version ~= '1',
    token = token, ttl_ms = tonumber(ttl_ms), fence_floor = tonumber(fence_floor), holder_name = holder_name,
    lifetime_ms = tonumber(lifetime_ms), channel_id = channel_id ~= '-' and channel_id,
  }
end

-- A waiter's arrival proves that it is alive for one lifetime, so a short wait needs no heartbeat. The waiter asks
-- again after about a third of that lifetime, and writes a heartbeat from then on. An arrival in the future proves
-- nothing, since the server's clock has been set back.
local function needs_heartbeat(arrival_us, lifetime_ms, now_us)
  local waited_ms = (now_us - arrival_us) / 1000
  return waited_ms < 0 or waited_ms >= lifetime_ms / 4
end

-- Returns whether a waiter has asked recently, and still listens if it has a channel. It notes has_heartbeat and
-- is_subscribed in the waiter. If the server does not tell who subscribes, the waiter counts as alive.
local function is_alive(waiter, now_us)
  if needs_heartbeat(waiter.arrival_us, waiter.lifetime_ms, now_us) then
    local alive_until_ms = tonumber(redis.pcall('HGET', seen_key, waiter.token))
    waiter.has_heartbeat = alive_until_ms ~= nil
    if not alive_until_ms then
      if waiter.arrival_us > now_us then return false end
      alive_until_ms = waiter.arrival_us / 1000 + waiter.lifetime_ms
    end
    if now_us / 1000 > alive_until_ms then return false end
  end
  if not waiter.channel_id then return true end
  local subscribers = count_subscribers(waiter.channel_id)
  waiter.is_subscribed = subscribers ~= nil and subscribers > 0
  return subscribers ~= 0
end

-- Removes the first entry. Returns false if the server refuses that.
local function pop_entry()
  return not is_error(redis.pcall('ZPOPMIN', queue_key))
end

local function forget_heartbeat(waiter)
  if waiter.has_heartbeat then redis.pcall('HDEL', seen_key, waiter.token) end
end

-- Returns the first waiter for which is_waiting(waiter) is true, and removes the entries in front of it. The waiter
-- itself stays in the queue. Returns nil if there is none, and nil, true if this request may look at no more entries.
local function first_waiter(is_waiting)
  local found, gave_up
  local removed = {}
  while not found do
    gave_up = entries_left == 0
    if gave_up then break end
    entries_left = entries_left - 1
    local first = redis.pcall('ZRANGE', queue_key, '0', '0', 'WITHSCORES')
    if not first[1] then break end
    local waiter = parse_entry(first[1], first[2])
    if waiter and is_waiting(waiter) then
      found = waiter
    elseif pop_entry() then
      removed[#removed + 1] = waiter
    else
      break
    end
  end
  -- After a cluster's slot has moved, a waiter may have a dead entry in front of its live one. They share a heartbeat.
  for _, waiter in ipairs(removed) do
    if not found or waiter.token ~= found.token then forget_heartbeat(waiter) end
  end
  return found, gave_up
end

-- Returns how long the queue and the heartbeats last after a request. That must cover the other waiters too.
local function queue_ttl_ms(lifetime_ms, retention_ms)
  local MAX_LIFETIME_MS = 15000  -- no Client gives its waiters a longer lifetime
  return digits(math.max(retention_ms, lifetime_ms, MAX_LIFETIME_MS))
end

-- A waiter that loses its subscription goes on polling, so its entry may be stored with or without the channel ID.
local function without_channel(entry)
  return (string.gsub(entry, '^(v1 %S+ %d+ %d+ %d+) %S+', '%1 -'))
end

-- Removes a waiter's entry and heartbeat. If the server refuses that, the command is repeated with redis.call to end
-- the script: the client must know that the lease may still be granted to the entry.
local function leave_queue(token, entry)
  if is_refusal(redis.pcall('ZREM', queue_key, entry, without_channel(entry))) then
    redis.call('ZREM', queue_key, entry, without_channel(entry))
  end
  redis.pcall('HDEL', seen_key, token)
end

-- Tells the first waiters to ask, because their turn comes sooner than they know. By default it tells three, since the
-- first may leave or die before its turn. Returns false if the server refuses to publish.
local function wake_first_waiters(count)
  local woken = 0
  for _, entry in ipairs(redis.pcall('ZRANGE', queue_key, '0', '15')) do
    local waiter = parse_entry(entry, 0)
    if waiter and waiter.channel_id then
      local receivers = publish(waiter.channel_id, 'ask')
      if not receivers then return false end
      woken = woken + receivers
    end
    if woken >= (count or 3) then break end
  end
  return true
end
)lua"

#define REDLEASE_LUA_LIB_READ R"lua(-- The rest of a function that reads. The note of its outcome 'done' has the positions of the watched keys that do not
-- exist, with spaces between them.

local is_write = false
)lua" REDLEASE_LUA_LIB_LEASE_CHECKS R"lua(
)lua" REDLEASE_LUA_LIB_COMMAND_CHECKS R"lua(
)lua" REDLEASE_LUA_LIB_EXACT_REPLIES R"lua(
)lua" REDLEASE_LUA_LIB_COMMANDS R"lua(

local outcome, size = run_commands(redis.pcall)
if size > max_size then return {'large', ''} end
local missing
for i = 1, watched_count do
  if redis.call('PTTL', keys[first_data_key + i - 1]) == -2 then
    missing = missing or {}
    missing[#missing + 1] = string.format('%d', i)
  end
end
if missing then outcome[2] = table.concat(missing, ' ') end
return outcome
)lua"

#define REDLEASE_LUA_LIB_RELEASE_AFTER_WRITE R"lua(-- Releasing the leases of Client::update in the script of its write. A repeat releases again, which is harmless.
--
-- The commands' keys are followed by the keys `queue` and `seen` of each lease. The commands are followed by
-- meta_expiry_ms and 'brief' or '' for each lease, min_hold_ms, and retention_ms, or without a release only by 'keep'.
-- The reply's note gets the first word of each release's reply, each followed by a space. After 'not_exclusive' or
-- 'failed', the lease is unchanged, and the client releases it by a request of its own.
local min_hold_ms, retention_ms = args[#args - 3], args[#args - 2]
for i = 1, lease_count do
  local key, meta_key, queue_at = keys[2 * i - 1], keys[2 * i], #keys - 2 * (lease_count - i + 1)
  local meta_expiry_ms, hold = args[last_word + 2 * i - 1], args[last_word + 2 * i]
  -- If nobody waits, this ends as ../release.lua does. The write has just compared the token, and cannot have changed
  -- it, except by deleting all keys.
  local is_simple = are_held and min_hold_ms == 'none' and redis.pcall('EXISTS', keys[queue_at]) == 0
  if is_simple and redis.pcall('DEL', key) == 1 then
    if meta_expiry_ms ~= 'keep' then redis.pcall('PEXPIREAT', meta_key, meta_expiry_ms) end
    reply[2] = reply[2] .. 'released '
  else
    local function release_in_queue(KEYS, ARGV)
)lua" REDLEASE_LUA_QUEUE_RELEASE R"lua(
    end
    local has_ended, answer = pcall(release_in_queue, {key, meta_key, keys[queue_at], keys[queue_at + 1]},
      {args[2 * i + 2], retention_ms, '', min_hold_ms, hold, ''})
    reply[2] = reply[2] .. (has_ended and answer[1] or 'failed') .. ' '
  end
end
)lua"

#define REDLEASE_LUA_LIB_SHARES R"lua(-- How the shares of a semaphore, or readers, are stored and read.
--
-- While a name has shares, its key is a hash. All of a share is in that one key, so that a renewal works even while a
-- cluster moves the key's slot. The fields are:
--   redlease:shares:1   the totals, by which a request is admitted without reading the shares
--   TOKEN               a share: "EXPIRY_MS GRANT". The expiry is its last millisecond, and GRANT is "FENCE[/SLOT]"
--   GRANT               "GRANTED_US HOLDER" of that share, which a renewal therefore need not write again
--   slots:N             see lib/totals.lua

local TOTALS_FIELD = 'redlease:shares:1'
local MAX_TTL_MS = 24 * 60 * 60 * 1000

-- Reads the key, and returns a table with its `type`:
--   'none'           there is no key
--   'string'         an exclusive lease, whose token is `owner`
--   'shares'         our hash. `totals_text` is its totals, and `own_share` the share of `token` if it has one
--   'foreign_lock'   a hash or sorted set that expires, as the locks of some other libraries do
--   'data'           anything else
-- A command that the server refuses is repeated with redis.call, which ends the script with that error.
local function read_lease(token)
  -- A user who takes only exclusive leases may lack HMGET.
  local is_share = is_share_token(token)
  if not is_share then
    local owner = redis.pcall('GET', key)
    if not is_error(owner) then return {type = owner and 'string' or 'none', owner = owner} end
  end

  local fields = redis.pcall('HMGET', key, TOTALS_FIELD, token)
  if fields[1] then return {type = 'shares', totals_text = fields[1], own_share = is_share and fields[2]} end
  if is_refusal(fields) then redis.call('HMGET', key, TOTALS_FIELD) end

  local owner = redis.pcall('GET', key)
  if not is_error(owner) then return {type = owner and 'string' or 'none', owner = owner} end
  if is_refusal(owner) then redis.call('GET', key) end

  local is_hash_or_sorted_set = not is_error(fields) or not is_error(redis.pcall('ZCARD', key))
  if is_hash_or_sorted_set and redis.call('PTTL', key) >= 0 then return {type = 'foreign_lock', owner = ''} end
  return {type = 'data'}
end

-- Returns why a token holds nothing of this lease. Other shares do not take a name away from a share.
local function loss_of(lease, token)
  if lease.type == 'none' or (lease.type == 'shares' and is_share_token(token)) then return 'gone' end
  return 'taken'
end

-- Returns the ms that a stored share has left, which are negative once it has expired, and its GRANT.
local function parse_share(share, now_us)
  local expiry_ms, grant = string.match(share, '^(%d+) (.*)$')
  return tonumber(expiry_ms) - math.floor(now_us / 1000), grant
end

local function format_share(remaining_ms, grant, now_us)
  return digits(math.floor(now_us / 1000) + remaining_ms) .. ' ' .. grant
end

-- Returns the ttl with which the key outlives its shares, and also one of ttl_ms. If somebody has removed the key's
-- expiry, it gets the longest ttl that a share can have, and the next sweep corrects that.
local function covering_ttl_ms(ttl_ms)
  local remaining_ms = redis.call('PTTL', key)
  if remaining_ms < 0 then remaining_ms = MAX_TTL_MS end
  return math.max(remaining_ms, ttl_ms)
end

-- Returns {'share', token, remaining_ms, GRANT, "GRANTED_US HOLDER"} for each share that has not expired, in no order.
local function list_shares(now_us)
  local fields = redis.call('HGETALL', key)
  local values = {}
  for index = 1, #fields, 2 do values[fields[index]] = fields[index + 1] end
  local shares = {}
  for index = 1, #fields, 2 do
    local token = fields[index]
    if is_share_token(token) then
      local remaining_ms, grant = parse_share(values[token], now_us)
      if remaining_ms >= 0 then shares[#shares + 1] = {'share', token, remaining_ms, grant, values[grant] or ''} end
    end
  end
  return shares
end
)lua"

#define REDLEASE_LUA_LIB_TOTALS R"lua(-- The totals of a name's shares, the slots of a semaphore, and the removal of shares.
--
-- The totals are stored as "semaphore holders=2 permits=3 limit=8 at_limit=2 sweep_ms=... fence=... full_blocks=":
--   kind, holders, permits   whether the holders are a 'semaphore' or a 'reader', how many, and with how many permits
--   limit, at_limit          the lowest limit among them, and how many of them have it
--   sweep_ms                 no sweep is needed until this millisecond, since no share expires before it
--   fence                    the last fence, which therefore grows even if meta is lost
--   full_blocks              a digit for each block of slots, which is 1 if all its slots are taken

local MAX_LIMIT = 1000000
local SLOTS_IN_BLOCK = 128
local SUFFIX_AT = 50  -- our tokens have 16 characters, a dot, and 32 more

-- Returns the kind, the permits and the limit that a token asks for. base/share.hpp has the same rules: only a suffix
-- behind a token of our own form counts, so no other library's token can pass for a share.
local function share_of(token)
  if string.find(token, '.', 1, true) == 17 then
    local permits, limit = string.match(token, '^%+(%d+)/(%d+)$', SUFFIX_AT)
    if permits then
      permits, limit = tonumber(permits), tonumber(limit)
      if permits >= 1 and permits <= limit and limit <= MAX_LIMIT then return 'semaphore', permits, limit end
    end
    if string.sub(token, SUFFIX_AT) == '+r' then return 'reader', 1, MAX_LIMIT end
  end
  return 'exclusive', 1, 1
end

local function empty_totals()
  return {holders = 0, permits = 0, limit = 1, at_limit = 0, sweep_ms = 0, full_blocks = ''}
end

local function parse_totals(text)
  local kind, holders, permits, limit, at_limit, sweep_ms, fence, full_blocks = string.match(text,
    '^(%a+) holders=(%d+) permits=(%d+) limit=(%d+) at_limit=(%d+) sweep_ms=(%d+) fence=(%d+) full_blocks=(%d*)$')
  return {
    kind = kind, holders = tonumber(holders), permits = tonumber(permits), limit = tonumber(limit),
    at_limit = tonumber(at_limit), sweep_ms = tonumber(sweep_ms), fence = tonumber(fence), full_blocks = full_blocks,
  }
end

local function format_totals(totals)
  return string.format('%s holders=%d permits=%d limit=%d at_limit=%d sweep_ms=%.0f fence=%.0f full_blocks=%s',
    totals.kind, totals.holders, totals.permits, totals.limit, totals.at_limit, totals.sweep_ms, totals.fence,
    totals.full_blocks)
end

-- Adds a holder, whose share expires at expiry_ms, to the totals.
local function count_holder(totals, token, expiry_ms)
  local kind, permits, limit = share_of(token)
  if totals.holders == 0 or limit < totals.limit then totals.limit, totals.at_limit = limit, 0 end
  if limit == totals.limit then totals.at_limit = totals.at_limit + 1 end
  if totals.holders == 0 or expiry_ms < totals.sweep_ms then totals.sweep_ms = expiry_ms end
  totals.kind, totals.holders, totals.permits = kind, totals.holders + 1, totals.permits + permits
end

-- The slots come in blocks, so that a grant reads and writes only one block however many there are. Block N is the
-- field "slots:N", with a digit for each slot: 1 if it is taken. Digits that are missing at the end of a text are 0.

local function first_zero(text)
  return (string.find(text, '0', 1, true) or #text + 1) - 1
end

local function with_digit(text, index, digit)
  return string.sub(text, 1, index) .. digit .. string.sub(text, index + 2)
end

-- Takes the lowest free slot, and returns it.
local function take_slot(totals)
  local number = first_zero(totals.full_blocks)
  local field = string.format('slots:%d', number)
  local block = redis.call('HGET', key, field) or ''
  local index = first_zero(block)
  block = with_digit(block, index, '1')
  redis.call('HSET', key, field, block)
  if first_zero(block) == SLOTS_IN_BLOCK then totals.full_blocks = with_digit(totals.full_blocks, number, '1') end
  return number * SLOTS_IN_BLOCK + index
end

local function free_slot(totals, slot)
  local number = math.floor(slot / SLOTS_IN_BLOCK)
  local field = string.format('slots:%d', number)
  local block = redis.call('HGET', key, field)
  redis.call('HSET', key, field, with_digit(block, slot % SLOTS_IN_BLOCK, '0'))
  if number < #totals.full_blocks then totals.full_blocks = with_digit(totals.full_blocks, number, '0') end
end

-- Deletes a share and frees its slot. The caller counts it out of the totals.
local function delete_share(totals, token, grant)
  -- HDEL comes first: a server whose memory is full refuses HSET only as a script's first write.
  redis.call('HDEL', key, token, grant)
  local slot = tonumber(string.match(grant, '/(%d+)$'))
  if slot then free_slot(totals, slot) end
end

-- Returns the ms until the next sweep is due. A sweep reads all shares, so it is put off by 1 ms for each 16 holders.
-- That keeps sweeps to a small part of the server's time, though each one takes longer with more holders: see
-- docs/limits.md. Until the sweep an expired share still counts, which is safe.
local function ms_until_sweep(totals, now_us)
  return totals.sweep_ms + math.floor(totals.holders / 16) - math.floor(now_us / 1000)
end

-- Deletes the shares that have expired, counts the others again, and lets the key expire with the last of them.
-- Renewals leave the totals alone, so a sweep also runs about once in each ttl while no share expires.
local function sweep(totals, now_us)
  local fields = redis.call('HGETALL', key)
  local now_ms = math.floor(now_us / 1000)
  local longest_ms = 0
  totals.holders, totals.permits = 0, 0
  for index = 1, #fields, 2 do
    local token = fields[index]
    if is_share_token(token) then
      local remaining_ms, grant = parse_share(fields[index + 1], now_us)
      if remaining_ms < 0 then
        delete_share(totals, token, grant)
      else
        count_holder(totals, token, now_ms + remaining_ms)
        longest_ms = math.max(longest_ms, remaining_ms)
      end
    end
  end
  -- A key without shares must outlast this script, which may grant new ones.
  if totals.holders > 0 then redis.call('PEXPIRE', key, digits(longest_ms + 1)) end
  redis.call('HSET', key, TOTALS_FIELD, format_totals(totals))
end

-- Sets lease.totals for a result of read_lease. It first removes the token's own share, which is being released or has
-- expired, and sweeps if that is due. Returns whether the own share had time left.
local function open_totals(lease, token, now_us)
  if lease.type ~= 'shares' then
    lease.totals = empty_totals()
    return false
  end
  local totals = parse_totals(lease.totals_text)
  lease.totals = totals

  local was_held = false
  if lease.own_share then
    local remaining_ms, grant = parse_share(lease.own_share, now_us)
    local _, permits, limit = share_of(token)
    was_held = remaining_ms >= 0
    delete_share(totals, token, grant)
    totals.holders, totals.permits = totals.holders - 1, totals.permits - permits
    if limit == totals.limit then totals.at_limit = totals.at_limit - 1 end
    -- Only a sweep can find the next lowest limit.
    if totals.at_limit == 0 then totals.sweep_ms = math.min(totals.sweep_ms, math.floor(now_us / 1000) - 1) end
    redis.call('HSET', key, TOTALS_FIELD, format_totals(totals))
  end

  if totals.holders > 0 and ms_until_sweep(totals, now_us) < 0 then
    if was_held then
      pcall(sweep, totals, now_us)  -- the share has been released, and an error would tell the client otherwise
    else
      sweep(totals, now_us)
    end
  end
  return was_held
end
)lua"

#define REDLEASE_LUA_LIB_VACATE R"lua(-- Passing a name on after a holder of any kind has left it.

-- Admits the waiters that fit now, and deletes the key if nobody holds the name then. `token` is that of the holder
-- that has left, if it was only one. Returns 'released', or 'released_unannounced' if a waiter was not notified.
local function pass_on(lease, token, retention_ms, now_us)
  -- After an exclusive lease, meta is shortened only if it describes that lease. After shares it describes one of them.
  local expected_in_meta = lease.owner
  local admission = admit_waiters(lease, {token = token, is_asking = false}, retention_ms, now_us)
  if lease.totals.holders == 0 then
    if lease.type == 'string' then redis.call('DEL', key) end
    -- The share has been released already, so a refusal to delete the empty hash must not become an error.
    if lease.type == 'shares' then redis.pcall('DEL', key) end
    expire_meta(expected_in_meta, 0, retention_ms)
  elseif lease.totals.at_limit == 0 then
    -- The lowest limit ends with the next sweep, which a waiter's request must start.
    wake_first_waiters()
  end
  return admission.notify_failed and 'released_unannounced' or 'released'
end
)lua"

#define REDLEASE_LUA_LIB_WRITE_RECORD R"lua(-- Storing the record of a write before its commands run, also at a server whose memory is full. Such a server refuses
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
)lua"

#define REDLEASE_LUA_QUEUE_ACQUIRE R"lua(-- Asks for an exclusive lease in the order of the queue. If it is busy, a waiter joins the queue or leaves it.
--
-- `action` says what happens if the lease is busy: 'try' (nothing), 'join', 'join_and_probe' or 'leave'.
-- `seen_fence` is the holder's fence that the waiter has seen last, or 0: see lib/lock_delay.lua.
-- The replies are:
--   granted, fence, now_us
--   busy, STATE                                              STATE is from held_by or not_granted_because
--   queued, STATE, now_us, arrival_us, ahead, subscription   see lib/join.lua
--   late, now_us                                             the client has given up, so nothing was done
--   no_fence_left
--   not_exclusive                                            this is a case for shares/acquire.lua

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_META R"lua(
)lua" REDLEASE_LUA_LIB_BLESS R"lua(
)lua" REDLEASE_LUA_LIB_EXTEND R"lua(
)lua" REDLEASE_LUA_LIB_BUSY R"lua(
)lua" REDLEASE_LUA_LIB_NOTIFY R"lua(
)lua" REDLEASE_LUA_LIB_QUEUE R"lua(
)lua" REDLEASE_LUA_LIB_JOIN R"lua(
)lua" REDLEASE_LUA_LIB_HAND_OVER R"lua(

local token, ttl_ms, holder_name, fence_floor, not_after_us, retention_ms,
  action, entry, arrival_us, lifetime_ms, channel_id, seen_fence, request_id = unpack(ARGV)
local request = {
  token = token, ttl_ms = tonumber(ttl_ms), fence_floor = tonumber(fence_floor), holder_name = holder_name,
}
retention_ms = tonumber(retention_ms)

local now_us = server_time_us()
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end

local owner = redis.pcall('GET', key)
if is_error(owner) then return {'not_exclusive', request_id} end
if seen_fence ~= '0' and parse_meta(redis.pcall('GET', meta_key)).fence < tonumber(seen_fence) then
  return {'not_exclusive', request_id}
end

local fence, reason
if owner == token then
  -- The reply to an earlier request was lost, or a release has handed the lease to this waiter.
  fence, reason = repeat_exclusive_grant(request, retention_ms, now_us)
  bless_key()  -- The client that has handed it over may have been unable to.
elseif not owner then
  -- The lease is free, but its last holder may have expired while others were waiting. The first of them gets it.
  local first, gave_up = first_waiter(function(waiter) return waiter.token == token or is_alive(waiter, now_us) end)
  if first and (first.is_newer or is_share_token(first.token)) then return {'not_exclusive', request_id} end
  if first and first.token ~= token and hand_over_exclusive(first, 'NX', retention_ms, now_us) then
    owner = first.token
  elseif not gave_up then
    -- Nobody is ahead of the caller. Or the first waiter could not be served, and this attempt will report why.
    if first and first.token == token then pop_entry() end
    local may_have_entry = first or arrival_us ~= '0'
    if may_have_entry and action ~= 'try' then leave_queue(token, entry) end
    fence, reason = grant_exclusive(request, 'NX', retention_ms, now_us)
  end
end
if fence then return {'granted', fence, now_us, request_id} end
if reason == 'no_fence_left' then return {'no_fence_left', request_id} end
if reason == 'revoked' then return {'busy', {'free'}, request_id} end  -- a released token must not join the queue

local state = owner and held_by(owner) or not_granted_because(reason)
if action == 'leave' then leave_queue(token, entry) end
if action == 'try' or action == 'leave' then return {'busy', state, request_id} end

local waiter = {
  token = token, entry = entry, channel_id = channel_id,
  arrival_us = tonumber(arrival_us), lifetime_ms = tonumber(lifetime_ms),
}
local arrived_us, ahead = join_queue(waiter, retention_ms, now_us)
return {'queued', state, now_us, arrived_us, ahead, subscription_state(channel_id, action), request_id}
)lua"

#define REDLEASE_LUA_QUEUE_RELEASE R"lua(-- Releases an exclusive lease, and hands it to the first waiter that is alive.
--
-- `entry` is a queue entry of this token to remove, or empty. `min_hold_ms` is how long after its grant the key must
-- remain, or 'none'. A min_hold of 0 differs from 'none': it respects the min_hold of an earlier release.
-- The argument before the request's ID is 'brief' or empty: see is_recent_grant.
-- The replies are:
--   released
--   released_unannounced   released, but the next waiter could not be notified
--   released_before        the key remains only for its min_hold
--   gone, taken            the caller does not hold the lease
--   not_exclusive          this is a case for shares/release.lua, and the lease is unchanged

local token, retention_ms, entry, min_hold_ms = unpack(ARGV)
local request_id = ARGV[#ARGV]

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_META R"lua(
)lua" REDLEASE_LUA_LIB_BLESS R"lua(
)lua" REDLEASE_LUA_LIB_ENDING R"lua(
)lua" REDLEASE_LUA_LIB_NOTIFY R"lua(
)lua" REDLEASE_LUA_LIB_QUEUE R"lua(
)lua" REDLEASE_LUA_LIB_HAND_OVER R"lua(

retention_ms = tonumber(retention_ms)

local function release()
  local owner = redis.pcall('GET', key)
  if is_error(owner) then return 'not_exclusive' end
  if not owner then return 'gone' end
  if owner ~= token then return 'taken' end

  -- Other libraries look only at the key, so it remains until the min_hold is over. Its token is revoked meanwhile.
  if min_hold_ms ~= 'none' then
    local meta = parse_meta(redis.pcall('GET', meta_key), token)
    if meta.is_revoked then return 'released_before' end
    local ends_in_ms = keep_for_min_hold(meta.granted_us, tonumber(min_hold_ms))
    if ends_in_ms then
      if meta.granted_us then revoke_token(token, retention_ms) end
      expire_meta(token, ends_in_ms, retention_ms)
      return wake_first_waiters() and 'released' or 'released_unannounced'
    end
  end

  -- A user who may not read the time cannot serve a waiter, but still frees the key.
  local has_time, now_us = pcall(server_time_us)
  local function is_waiting(waiter)
    return waiter.token ~= token and is_alive(waiter, now_us)
  end
  local first = has_time and first_waiter(is_waiting)
  if first then
    if first.is_newer or is_share_token(first.token) then return 'not_exclusive' end
    local outcome = hand_over_exclusive(first, 'XX', retention_ms, now_us, ARGV[#ARGV - 1] == 'brief')
    if outcome == 'notified' then return 'released' end
    if outcome == 'not_notified' then return 'released_unannounced' end
  end

  redis.call('DEL', key)
  expire_meta(token, 0, retention_ms)
  return 'released'
end

local outcome = release()
if entry ~= '' then leave_queue(token, entry) end
return {outcome, request_id}
)lua"

#define REDLEASE_LUA_QUORUM_ACQUIRE R"lua(-- Grants a lease at one server of a quorum, or says who holds it there. A quorum has no queue.
--
-- `proposed_us` is the client's estimate of the time, the same for all servers, or 0 if it has none. The replies are:
--   granted, fence, now_us, fence_time_us   the quorum's final fence must not be older than fence_time_us, which is 0
--                                           if this server had granted the lease before
--   busy, STATE                             as in queue/acquire.lua
--   late, now_us                            the client has given up, so nothing was done
--   no_fence_left

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_META R"lua(
)lua" REDLEASE_LUA_LIB_BLESS R"lua(
)lua" REDLEASE_LUA_LIB_EXTEND R"lua(
)lua" REDLEASE_LUA_LIB_BUSY R"lua(

local TOLERANCE_US = 10000  -- by how much the proposed time may differ from this server's clock
local LAG_US = 1000000  -- how far the fence stays behind this server's clock if the proposed time is of no use

local token, ttl_ms, holder_name, fence_floor, not_after_us, retention_ms, proposed_us, request_id = unpack(ARGV)
ttl_ms, retention_ms, proposed_us = tonumber(ttl_ms), tonumber(retention_ms), tonumber(proposed_us)

local owner = redis.call('GET', key)
if owner and owner ~= token then return {'busy', held_by(owner), request_id} end

local meta = parse_meta(redis.call('GET', meta_key), token)
local now_us = server_time_us()
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end
if meta.is_newer then return {'busy', not_granted_because('newer_format'), request_id} end
if meta.is_revoked then return {'busy', not_granted_because('revoked'), request_id} end

if owner == token then
  extend_key(ttl_ms)
  extend_meta(ttl_ms, retention_ms)
  if meta.granted_us then return {'granted', meta.fence, now_us, 0, request_id} end
end

-- Servers that make the fence from the proposed time all choose the same one, which saves a round trip. A fence from
-- this server's own clock would exceed the others wherever the request arrives late. If the estimate is wrong, the
-- fence stays behind this server's clock, and the client raises it to fence_time_us afterwards.
local fence_time_us = now_us
if math.abs(proposed_us - now_us) <= TOLERANCE_US then fence_time_us = proposed_us end
if proposed_us == 0 or proposed_us > now_us + TOLERANCE_US then proposed_us = now_us - LAG_US end
local fence = next_fence(meta.fence, tonumber(fence_floor), proposed_us)
if not fence then return {'no_fence_left', request_id} end

write_meta({fence = fence, token = token, granted_us = now_us, holder_name = holder_name}, ttl_ms, retention_ms, now_us)
if not owner and not redis.call('SET', key, token, 'NX', 'PX', digits(ttl_ms)) then
  return {'busy', not_granted_because('raced'), request_id}
end
bless_key()
return {'granted', fence, now_us, fence_time_us, request_id}
)lua"

#define REDLEASE_LUA_QUORUM_BREAK R"lua(-- Takes a lease at one server of a quorum away from its holder, whose next renewal must not restore it.
--
-- `target` is 'all', or 'force' for a lock of another library too. The replies are those of common/break.lua.

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_META R"lua(
)lua" REDLEASE_LUA_LIB_ENDING R"lua(
)lua" REDLEASE_LUA_LIB_FOREIGN R"lua(
)lua" REDLEASE_LUA_LIB_ANNOUNCE R"lua(

local target, retention_ms, not_after_us, request_id = unpack(ARGV)
retention_ms = tonumber(retention_ms)

local now_us = server_time_us()
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end

local owner = redis.call('GET', key)
if parse_meta(redis.pcall('GET', meta_key)).is_newer then
  if target ~= 'force' then return {'newer_format', request_id} end
  redis.call('DEL', meta_key)
  if not owner then
    announce_free()
    return {'broken', request_id}
  end
end
if not owner then return {'not_held', request_id} end
if not has_size_of_lock(owner) then return {'wrong_size', #owner, request_id} end
local remaining_ms = redis.call('PTTL', key)
if target ~= 'force' and not is_our_token(owner) then return {'foreign', remaining_ms, request_id} end

-- Without the mark, the holder would restore its key. So a refusal is repeated with redis.call, which ends the script.
local unwritten = revoke_token(owner, retention_ms)
if unwritten then redis.call('SET', meta_key, unwritten, 'KEEPTTL') end
redis.call('DEL', key)
announce_free()
-- The mark in meta must last for as long as the holder may renew.
expire_meta(owner, remaining_ms, retention_ms)
return {'broken', request_id}
)lua"

#define REDLEASE_LUA_QUORUM_RAISE R"lua(-- Raises the fence at one server of a quorum to the one that the client has chosen for all of them. It does so only
-- while the lease is still the caller's there, since two holders could otherwise get the same fence.
--
-- The replies are "stored, fence" with the fence that the server has now, gone and taken.

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_META R"lua(

local token, fence, request_id = unpack(ARGV)
fence = tonumber(fence)

local owner = redis.call('GET', key)
if not owner then return {'gone', request_id} end
if owner ~= token then return {'taken', request_id} end

local meta = redis.call('GET', meta_key) or ''
local old_fence, rest = string.match(meta, '^v1 (%d+)(.*)$')
if not old_fence then return {'gone', request_id} end
old_fence = tonumber(old_fence)
if old_fence >= fence then return {'stored', old_fence, request_id} end

-- Meta must last longer, since the clock needs longer to reach the higher fence.
local remaining_ms = redis.call('PTTL', meta_key)
local catch_up_ms = math.ceil((fence - old_fence) / FENCES_PER_SECOND * 1000)
if remaining_ms >= 0 then redis.call('PEXPIRE', meta_key, digits(remaining_ms + catch_up_ms)) end
redis.call('SET', meta_key, 'v1 ' .. digits(fence) .. rest, 'KEEPTTL')
return {'stored', fence, request_id}
)lua"

#define REDLEASE_LUA_QUORUM_RELEASE R"lua(-- Releases a lease at one server of a quorum.
--
-- `order` is 'may_overtake' if an earlier request of this token may still be on its way, and 'in_order' otherwise.
-- `waiters` is 'announce' or 'silent'. `min_hold_ms` is as in queue/release.lua. The replies are:
--   released
--   released_to_waiters   released, and announced to clients that wait
--   released_before       the key remains only for its min_hold
--   gone, taken           the caller does not hold the lease here

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_META R"lua(
)lua" REDLEASE_LUA_LIB_ENDING R"lua(
)lua" REDLEASE_LUA_LIB_ANNOUNCE R"lua(

local token, retention_ms, order, waiters, min_hold_ms, request_id = unpack(ARGV)
retention_ms, min_hold_ms = tonumber(retention_ms), tonumber(min_hold_ms)
local may_overtake = order == 'may_overtake'

local owner = redis.call('GET', key)
if owner and owner ~= token then return {'taken', request_id} end

local ends_in_ms
if owner and (min_hold_ms or may_overtake) then
  local meta = parse_meta(redis.pcall('GET', meta_key), token)
  if meta.is_revoked then return {'released_before', request_id} end
  if min_hold_ms then ends_in_ms = keep_for_min_hold(meta.granted_us, min_hold_ms) end
end

-- A request that this release has overtaken would take or restore the lease again, unless its token is revoked.
if may_overtake or ends_in_ms then revoke_token(token, retention_ms) end
expire_meta(token, ends_in_ms or 0, retention_ms)
if not owner then return {'gone', request_id} end
if ends_in_ms then return {'released', request_id} end

redis.call('DEL', key)
if waiters == 'announce' and announce_free() then return {'released_to_waiters', request_id} end
return {'released', request_id}
)lua"

#define REDLEASE_LUA_QUORUM_RENEW R"lua(-- Extends a lease at one server of a quorum. If that server lacks the lease, it is restored there with its fence.
--
-- It is not restored if the server has granted it to another client since. That client may have got no majority, so the
-- reply names the fence of that grant. Once a majority has confirmed the lease, the caller asks again with that fence.
--
-- `fence` is 0 if the lease must not be restored. `held_ms` is the time since the grant. `min_hold` is 'min_hold' if
-- the key may remain after a release, and 'none' otherwise. The replies are:
--   renewed, restored, gone, taken
--   late, now_us                    gone, and not_after_us has passed, or is 0 to forbid restoring it
--   granted_since, now_us, fence    gone, and granted to another client since

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_META R"lua(
)lua" REDLEASE_LUA_LIB_BLESS R"lua(
)lua" REDLEASE_LUA_LIB_EXTEND R"lua(

local token, ttl_ms, holder_name, fence, not_after_us, retention_ms, held_ms, min_hold, request_id = unpack(ARGV)
ttl_ms, fence, retention_ms = tonumber(ttl_ms), tonumber(fence), tonumber(retention_ms)

local owner = redis.call('GET', key)
if owner == token then
  local is_revoked = min_hold ~= 'none' and parse_meta(redis.call('GET', meta_key), token).is_revoked
  if is_revoked then return {'gone', request_id} end
  extend_key(ttl_ms)
  extend_meta(ttl_ms, retention_ms)
  return {'renewed', request_id}
end
if owner then return {'taken', request_id} end
if fence == 0 then return {'gone', request_id} end

local meta = parse_meta(redis.call('GET', meta_key), token)
if meta.is_revoked then return {'gone', request_id} end
local now_us = server_time_us()
if meta.fence > fence then return {'granted_since', now_us, meta.fence, request_id} end
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end

-- A min_hold counts from the original grant, not from now.
local grant = {fence = fence, token = token, granted_us = now_us - tonumber(held_ms) * 1000, holder_name = holder_name}
write_meta(grant, ttl_ms, retention_ms, now_us)
if not redis.call('SET', key, token, 'NX', 'PX', digits(ttl_ms)) then return {'taken', request_id} end
bless_key()
return {'restored', request_id}
)lua"

#define REDLEASE_LUA_RELEASE R"lua(-- Deletes a lease, but only if the caller still holds it.
--
-- A holder that was paused may release its lease after it has expired and passed to somebody else. The comparison
-- keeps it from deleting that lease. Redis runs one script at a time, so nothing can happen between it and DEL.
local key = KEYS[1]        -- exists while the lease is held, and contains the holder's random owner token
local meta_key = KEYS[2]   -- stores the last fence (fencing token), which the next one must exceed
local queue_key = KEYS[3]  -- exists while clients wait for the lease
-- Each reply repeats request_id, so that the client would notice if a proxy gave it the reply to another request.
local owner_token, meta_expiry_ms, request_id = unpack(ARGV)

local stored_token = redis.call('GET', key)
if not stored_token then return {'gone', request_id} end
if stored_token ~= owner_token then return {'taken', request_id} end

-- If somebody waits, nothing changes here. The client then sends queue/release.lua, which hands the lease over.
if redis.call('EXISTS', queue_key) == 1 then return {'waiters', request_id} end

redis.call('DEL', key)

-- Meta was given time for the whole ttl, and can expire sooner now. A fence is a reading of this server's clock, so the
-- client computes the Unix time meta_expiry_ms as: its fence + the time held + a retention, of 10 minutes by default.
-- By then the clock alone gives a higher fence. A caller that took the lease with a plain SET NX has no fence, and
-- sends 'keep'. The lease is released already, so pcall keeps an ACL that forbids PEXPIREAT from making this an error.
if meta_expiry_ms ~= 'keep' then redis.pcall('PEXPIREAT', meta_key, meta_expiry_ms) end
return {'released', request_id}
)lua"

#define REDLEASE_LUA_RENEW R"lua(-- Extends a lease, but only if the caller still holds it.
--
-- Redis runs one script at a time, so the lease cannot pass to somebody else between the comparison and PEXPIRE. A
-- lease that has expired is never revived, and a renewal keeps its fence (fencing token). The helper key that stores
-- that fence needs extending only every few minutes, which the client does with common/keep_meta.lua.
local key = KEYS[1]  -- exists while the lease is held, and contains the holder's random owner token
-- Each reply repeats request_id, so that the client would notice if a proxy gave it the reply to another request.
local owner_token, ttl_ms, request_id = unpack(ARGV)

local stored_token = redis.call('GET', key)
if not stored_token then return {'gone', request_id} end
if stored_token ~= owner_token then return {'taken', request_id} end

-- A renewal never shortens the lease, since the holder may rely on the longer time that it was given before.
-- The expiry is written even if it is unchanged, because a client that uses WAIT needs a write for replicas to confirm.
local remaining_ms = redis.call('PTTL', key)
if remaining_ms > tonumber(ttl_ms) then ttl_ms = remaining_ms end
redis.call('PEXPIRE', key, ttl_ms)
return {'renewed', request_id}
)lua"

#define REDLEASE_LUA_SHARES_ACQUIRE R"lua(-- Asks for a share in the order of the queue: permits of a semaphore, or a reader's place. An exclusive request comes
-- here too if the name has shares, if the first waiter wants one, or if the server has lost a grant.
--
-- The arguments and replies are those of queue/acquire.lua. A reply "granted" may have a slot behind now_us. A share
-- that was granted before has the reply "granted_before, FENCE[/SLOT], now_us".

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_META R"lua(
)lua" REDLEASE_LUA_LIB_BLESS R"lua(
)lua" REDLEASE_LUA_LIB_EXTEND R"lua(
)lua" REDLEASE_LUA_LIB_BUSY R"lua(
)lua" REDLEASE_LUA_LIB_NOTIFY R"lua(
)lua" REDLEASE_LUA_LIB_QUEUE R"lua(
)lua" REDLEASE_LUA_LIB_JOIN R"lua(
)lua" REDLEASE_LUA_LIB_HAND_OVER R"lua(
)lua" REDLEASE_LUA_LIB_SHARES R"lua(
)lua" REDLEASE_LUA_LIB_EXTEND_SHARE R"lua(
)lua" REDLEASE_LUA_LIB_TOTALS R"lua(
)lua" REDLEASE_LUA_LIB_GRANT_SHARE R"lua(
)lua" REDLEASE_LUA_LIB_ADMIT R"lua(
)lua" REDLEASE_LUA_LIB_ENDING R"lua(
)lua" REDLEASE_LUA_LIB_LOCK_DELAY R"lua(

local NEWER_WAITER_MS = 1000  -- the time in which a waiter of a later version is expected to take its turn

local token, ttl_ms, holder_name, fence_floor, not_after_us, retention_ms,
  action, entry, arrival_us, lifetime_ms, channel_id, seen_fence, request_id = unpack(ARGV)
local request = {
  token = token, ttl_ms = tonumber(ttl_ms), fence_floor = tonumber(fence_floor), holder_name = holder_name,
}
retention_ms, arrival_us = tonumber(retention_ms), tonumber(arrival_us)

local now_us = server_time_us()
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end

local lease = read_lease(token)
if lease.type == 'data' then redis.call('GET', key) end  -- this ends the script with the error WRONGTYPE

-- The token may hold the name already: the reply to an earlier request was lost, or a release has admitted this waiter.
local own_grant = extend_share(lease, token, request.ttl_ms, now_us)
if own_grant or lease.owner == token then bless_key() end  -- The client that has admitted it may have been unable to.
if own_grant then
  extend_meta(request.ttl_ms, retention_ms)
  return {'granted_before', own_grant, now_us, request_id}
end
if lease.owner == token then
  local fence, reason = repeat_exclusive_grant(request, retention_ms, now_us)
  if fence then return {'granted', fence, now_us, request_id} end
  if reason == 'no_fence_left' then return {'no_fence_left', request_id} end
  return {'busy', {'free'}, request_id}  -- a released token must not join the queue
end

if not lease.owner then open_totals(lease, token, now_us) end
if seen_fence ~= '0' then apply_lock_delay(lease, tonumber(seen_fence), token, retention_ms, now_us) end

local head, reason
if not lease.owner then
  local admission = admit_waiters(lease, {token = token, is_asking = true}, retention_ms, now_us)
  head = admission.head

  -- A waiter whose entry was lost is still ahead of those that arrived after it.
  local is_next = admission.is_open or (head and arrival_us > 0 and arrival_us < head.arrival_us)
  if is_next and fits(lease.totals, token) then
    local may_have_entry = head or arrival_us > 0
    if may_have_entry and action ~= 'try' then leave_queue(token, entry) end
    local fence, slot_or_reason = grant_request(lease, request, retention_ms, now_us)
    if fence then
      if head then admit_waiters(lease, {token = token, is_asking = false}, retention_ms, now_us) end
      if not slot_or_reason then return {'granted', fence, now_us, request_id} end
      return {'granted', fence, now_us, slot_or_reason, request_id}
    end
    reason = slot_or_reason
    if reason == 'no_fence_left' then return {'no_fence_left', request_id} end
  end
end

if action == 'leave' then
  leave_queue(token, entry)
  -- This waiter may have held up others behind it.
  if head then admit_waiters(lease, {token = token, is_asking = false}, retention_ms, now_us) end
end

local function busy_state()
  if lease.owner then return held_by(lease.owner) end
  local totals = lease.totals
  if totals.holders == 0 and head and head.is_newer then return {'newer_format', NEWER_WAITER_MS} end
  if totals.holders == 0 or reason then return not_granted_because(reason) end
  return shared_by(totals, head and head.token or '', now_us)
end

local state = busy_state()
if action == 'try' or action == 'leave' then return {'busy', state, request_id} end

local waiter = {
  token = token, entry = entry, channel_id = channel_id, arrival_us = arrival_us, lifetime_ms = tonumber(lifetime_ms),
}
local arrived_us, ahead = join_queue(waiter, retention_ms, now_us)
return {'queued', state, now_us, arrived_us, ahead, subscription_state(channel_id, action), request_id}
)lua"

#define REDLEASE_LUA_SHARES_ACQUIRE_UNCONTENDED R"lua(-- Grants a share of a name that nobody waits for: permits of a semaphore, or a reader's place.
--
-- The replies are those of shares/acquire.lua, and "contended" for each case that is that script's job.

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_META R"lua(
)lua" REDLEASE_LUA_LIB_BLESS R"lua(
)lua" REDLEASE_LUA_LIB_BUSY R"lua(
)lua" REDLEASE_LUA_LIB_SHARES R"lua(
)lua" REDLEASE_LUA_LIB_TOTALS R"lua(
)lua" REDLEASE_LUA_LIB_GRANT_SHARE R"lua(

local token, ttl_ms, holder_name, fence_floor, not_after_us, retention_ms, request_id = unpack(ARGV)

local now_us = server_time_us()
if now_us > tonumber(not_after_us) then return {'late', now_us, request_id} end

local lease = read_lease(token)
if lease.owner then return {'busy', held_by(lease.owner), request_id} end
if lease.own_share or lease.type == 'data' then return {'contended', request_id} end
open_totals(lease, token, now_us)

-- Waiters come first. But if all permits are taken, none of them can be admitted either.
local totals = lease.totals
if totals.permits < totals.limit and redis.call('EXISTS', queue_key) == 1 then return {'contended', request_id} end
if not fits(totals, token) then return {'busy', shared_by(totals, '', now_us), request_id} end

local request = {
  token = token, ttl_ms = tonumber(ttl_ms), fence_floor = tonumber(fence_floor), holder_name = holder_name,
}
local fence, slot = grant_share(lease, request, tonumber(retention_ms), now_us)
if not fence then return {'contended', request_id} end
if not slot then return {'granted', fence, now_us, request_id} end
return {'granted', fence, now_us, slot, request_id}
)lua"

#define REDLEASE_LUA_SHARES_FREE R"lua(-- Releases a share without looking at the queue. It is sent while a cluster moves the lease's slot, when only scripts
-- with a single key can run. The first waiter finds the free permits with its next request.

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_SHARES R"lua(
)lua" REDLEASE_LUA_LIB_TOTALS R"lua(

local token, request_id = unpack(ARGV)

local lease = read_lease(token)
if not lease.own_share then return {loss_of(lease, token), request_id} end
local was_held = open_totals(lease, token, server_time_us())
-- The share has been released already, so a refusal to delete the empty hash must not become an error.
if lease.totals.holders == 0 then redis.pcall('DEL', key) end
return {was_held and 'released' or 'gone', request_id}
)lua"

#define REDLEASE_LUA_SHARES_RELEASE R"lua(-- Releases a share, and admits the waiters that fit then. An exclusive holder comes here if the first waiter wants a
-- share. A withdrawal of any kind comes here too, because this one request is enough whatever it finds. If that is a
-- waiter that gives up, `entry` is its queue entry, and it releases the lease in case that has just been handed to it.
--
-- The argument 'brief' and the replies released, released_unannounced, gone and taken are as in queue/release.lua.

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_META R"lua(
)lua" REDLEASE_LUA_LIB_BLESS R"lua(
)lua" REDLEASE_LUA_LIB_ENDING R"lua(
)lua" REDLEASE_LUA_LIB_NOTIFY R"lua(
)lua" REDLEASE_LUA_LIB_QUEUE R"lua(
)lua" REDLEASE_LUA_LIB_HAND_OVER R"lua(
)lua" REDLEASE_LUA_LIB_SHARES R"lua(
)lua" REDLEASE_LUA_LIB_EXTEND_SHARE R"lua(
)lua" REDLEASE_LUA_LIB_TOTALS R"lua(
)lua" REDLEASE_LUA_LIB_GRANT_SHARE R"lua(
)lua" REDLEASE_LUA_LIB_ADMIT R"lua(
)lua" REDLEASE_LUA_LIB_VACATE R"lua(

local token, retention_ms, entry = unpack(ARGV)
local request_id = ARGV[#ARGV]
retention_ms = tonumber(retention_ms)

local function release()
  local lease = read_lease(token)
  local is_owner = lease.owner == token
  if lease.type ~= 'shares' and not is_owner then return loss_of(lease, token) end

  lease.is_brief = ARGV[#ARGV - 1] == 'brief'
  local now_us = server_time_us()
  local was_held = open_totals(lease, token, now_us) or is_owner
  -- Even if the token held nothing, a sweep may have freed permits, or it was a waiter that held up others.
  local outcome = pass_on(lease, token, retention_ms, now_us)
  if was_held then return outcome end
  if lease.totals.holders == 0 or is_share_token(token) then return 'gone' end
  return 'taken'
end

-- A waiter must leave the queue even if the release fails, and the release must happen even if it cannot leave. So a
-- refusal to leave is reported only at the end, by trying again.
local has_left = entry == '' or pcall(leave_queue, token, entry)
local outcome = release()
if not has_left then leave_queue(token, entry) end
return {outcome, request_id}
)lua"

#define REDLEASE_LUA_SHARES_RELEASE_UNCONTENDED R"lua(-- Releases a share of a name that nobody waits for.
--
-- The replies are released, gone and taken. If somebody waits, nothing changes, and the reply is "waiters". The client
-- then sends shares/release.lua.

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_META R"lua(
)lua" REDLEASE_LUA_LIB_ENDING R"lua(
)lua" REDLEASE_LUA_LIB_SHARES R"lua(
)lua" REDLEASE_LUA_LIB_TOTALS R"lua(

local token, retention_ms, request_id = unpack(ARGV)

if redis.call('EXISTS', queue_key) == 1 then return {'waiters', request_id} end

local lease = read_lease(token)
if not lease.own_share then return {loss_of(lease, token), request_id} end
local was_held = open_totals(lease, token, server_time_us())
if lease.totals.holders == 0 then
  -- The share has been released already, so a refusal to delete the empty hash must not become an error.
  redis.pcall('DEL', key)
  expire_meta(nil, 0, tonumber(retention_ms))
end
return {was_held and 'released' or 'gone', request_id}
)lua"

#define REDLEASE_LUA_SHARES_RENEW R"lua(-- Extends a share, but only if it has not expired. Like renew.lua, it never shortens one.
--
-- The replies are "renewed, GRANT", gone and taken. GRANT tells the fence to a process that has adopted the token.

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_SHARES R"lua(
)lua" REDLEASE_LUA_LIB_EXTEND_SHARE R"lua(

local token, ttl_ms, request_id = unpack(ARGV)

local lease = read_lease(token)
local grant = extend_share(lease, token, tonumber(ttl_ms), server_time_us())
if not grant then return {loss_of(lease, token), request_id} end
return {'renewed', grant, request_id}
)lua"

#define REDLEASE_LUA_SHARES_TOUCH R"lua(-- Does for a share what exclusive/touch.lua does for an exclusive lease, and has the same replies.

)lua" REDLEASE_LUA_LIB_LEASE R"lua(
)lua" REDLEASE_LUA_LIB_SHARES R"lua(

local token, request_id = unpack(ARGV)

local lease = read_lease(token)
if not lease.own_share then return {'not_held', request_id} end
local remaining_ms = parse_share(lease.own_share, server_time_us())
if remaining_ms < 0 then return {'not_held', request_id} end

local key_remaining_ms = redis.call('PTTL', key)
if key_remaining_ms > 0 then redis.call('PEXPIRE', key, digits(key_remaining_ms)) end
if key_remaining_ms < 0 then redis.call('HSET', key, token, lease.own_share) end
return {'touched', remaining_ms, request_id}
)lua"

inline constexpr std::string_view acquire_script = REDLEASE_LUA_ACQUIRE;
inline constexpr std::string_view acquire_sha = "5f61156e1e550ea7830425f9412e7ab4b4bc6ad1";

inline constexpr std::string_view common_break_script = REDLEASE_LUA_COMMON_BREAK;
inline constexpr std::string_view common_break_sha = "aa77f38f0a83dd04d4214150c78d8123b2b3a5cb";

inline constexpr std::string_view common_inspect_script = REDLEASE_LUA_COMMON_INSPECT;
inline constexpr std::string_view common_inspect_sha = "d329ba93caba4be9e2ba3494522bedb216beb1b4";

inline constexpr std::string_view common_keep_meta_script = REDLEASE_LUA_COMMON_KEEP_META;
inline constexpr std::string_view common_keep_meta_sha = "77bab8b94cda36c42c912376422551ce0a5f5241";

inline constexpr std::string_view common_record_script = REDLEASE_LUA_COMMON_RECORD;
inline constexpr std::string_view common_record_sha = "ab59c26aca6dce74f7df36dfccb179674864189d";

inline constexpr std::string_view common_time_script = REDLEASE_LUA_COMMON_TIME;
inline constexpr std::string_view common_time_sha = "366f09d349227d0cc66c36ffb39c4c89c1550b6e";

inline constexpr std::string_view common_touch_record_script = REDLEASE_LUA_COMMON_TOUCH_RECORD;
inline constexpr std::string_view common_touch_record_sha = "a4e96088d692808faad42115e5fe868ff0429e3c";

inline constexpr std::string_view data_acquire_script = REDLEASE_LUA_DATA_ACQUIRE;
inline constexpr std::string_view data_acquire_sha = "421e65c7d168db5ca79560327335f4079001bb5e";

inline constexpr std::string_view data_read_script = REDLEASE_LUA_DATA_READ;
inline constexpr std::string_view data_read_sha = "ae16bd7dd7ac8989f4e2b6d57b4e83a69c455653";

inline constexpr std::string_view data_write_script = REDLEASE_LUA_DATA_WRITE;
inline constexpr std::string_view data_write_sha = "a4c18a91597e9c8939e3d5a1e9a03feae567161e";

inline constexpr std::string_view exclusive_adopt_script = REDLEASE_LUA_EXCLUSIVE_ADOPT;
inline constexpr std::string_view exclusive_adopt_sha = "f69ecef5a2977a607eb78addff34a8a4d39320fc";

inline constexpr std::string_view exclusive_free_script = REDLEASE_LUA_EXCLUSIVE_FREE;
inline constexpr std::string_view exclusive_free_sha = "c506338b96863f9c9443f4b40275515d4043bcc1";

inline constexpr std::string_view exclusive_touch_script = REDLEASE_LUA_EXCLUSIVE_TOUCH;
inline constexpr std::string_view exclusive_touch_sha = "d0e822fc265c08da6fe5f9e7dc435ff654e9a47b";

inline constexpr std::string_view fenced_get_script = REDLEASE_LUA_FENCED_GET;
inline constexpr std::string_view fenced_get_sha = "d70387edc0c5c7891b95c26220e014411c7b1741";

inline constexpr std::string_view fenced_set_script = REDLEASE_LUA_FENCED_SET;
inline constexpr std::string_view fenced_set_sha = "6fffbbaba6b9b83eceeecfbef0569b39eaf26549";

inline constexpr std::string_view queue_acquire_script = REDLEASE_LUA_QUEUE_ACQUIRE;
inline constexpr std::string_view queue_acquire_sha = "abf26e52614f08a9ae1a10b6c9083ad092fcaf96";

inline constexpr std::string_view queue_release_script = REDLEASE_LUA_QUEUE_RELEASE;
inline constexpr std::string_view queue_release_sha = "0ef1ed497902c2bab53fba06408a5f2a3d8f77dc";

inline constexpr std::string_view quorum_acquire_script = REDLEASE_LUA_QUORUM_ACQUIRE;
inline constexpr std::string_view quorum_acquire_sha = "f5d5105e9817ef52935ecfd20b206954d8424f14";

inline constexpr std::string_view quorum_break_script = REDLEASE_LUA_QUORUM_BREAK;
inline constexpr std::string_view quorum_break_sha = "f48dde4a2a23546401a8a7e9f95ce7ef468e46a8";

inline constexpr std::string_view quorum_raise_script = REDLEASE_LUA_QUORUM_RAISE;
inline constexpr std::string_view quorum_raise_sha = "3d51c0aa3e79c8e80192ef272f9b6062b1e9e545";

inline constexpr std::string_view quorum_release_script = REDLEASE_LUA_QUORUM_RELEASE;
inline constexpr std::string_view quorum_release_sha = "519ab38467a4e37cffc36f0b6e3a293a7d551762";

inline constexpr std::string_view quorum_renew_script = REDLEASE_LUA_QUORUM_RENEW;
inline constexpr std::string_view quorum_renew_sha = "4cdb69d96b9f194684e8c56f4e05ca7ceb72c64e";

inline constexpr std::string_view release_script = REDLEASE_LUA_RELEASE;
inline constexpr std::string_view release_sha = "7c292760ce90394d0c5556059a6d9bbcd70659c1";

inline constexpr std::string_view renew_script = REDLEASE_LUA_RENEW;
inline constexpr std::string_view renew_sha = "52fd0d7399acdca71ced1c2913c32bb542f16858";

inline constexpr std::string_view shares_acquire_script = REDLEASE_LUA_SHARES_ACQUIRE;
inline constexpr std::string_view shares_acquire_sha = "52ddbb7456739e7e2030dcf3fc7c00f005a2ff2c";

inline constexpr std::string_view shares_acquire_uncontended_script = REDLEASE_LUA_SHARES_ACQUIRE_UNCONTENDED;
inline constexpr std::string_view shares_acquire_uncontended_sha = "aaa50c62fb406fae994715c029dda36f57b47717";

inline constexpr std::string_view shares_free_script = REDLEASE_LUA_SHARES_FREE;
inline constexpr std::string_view shares_free_sha = "d6113885ac9c47bcef9de11d75eae427b5874305";

inline constexpr std::string_view shares_release_script = REDLEASE_LUA_SHARES_RELEASE;
inline constexpr std::string_view shares_release_sha = "0596ad0f6ec04c79b4584f2d8b5e1b0ccd61212f";

inline constexpr std::string_view shares_release_uncontended_script = REDLEASE_LUA_SHARES_RELEASE_UNCONTENDED;
inline constexpr std::string_view shares_release_uncontended_sha = "223770c4c4a739d31d41ca50296115db18b3dbd8";

inline constexpr std::string_view shares_renew_script = REDLEASE_LUA_SHARES_RENEW;
inline constexpr std::string_view shares_renew_sha = "95606f1707fa75fec479033c102349656f48e1e6";

inline constexpr std::string_view shares_touch_script = REDLEASE_LUA_SHARES_TOUCH;
inline constexpr std::string_view shares_touch_sha = "2b1a0ff25af8c3ad2ef96e05fe35730228f89e0b";

#undef REDLEASE_LUA_ACQUIRE
#undef REDLEASE_LUA_COMMON_BREAK
#undef REDLEASE_LUA_COMMON_INSPECT
#undef REDLEASE_LUA_COMMON_KEEP_META
#undef REDLEASE_LUA_COMMON_RECORD
#undef REDLEASE_LUA_COMMON_TIME
#undef REDLEASE_LUA_COMMON_TOUCH_RECORD
#undef REDLEASE_LUA_DATA_ACQUIRE
#undef REDLEASE_LUA_DATA_READ
#undef REDLEASE_LUA_DATA_WRITE
#undef REDLEASE_LUA_EXCLUSIVE_ADOPT
#undef REDLEASE_LUA_EXCLUSIVE_FREE
#undef REDLEASE_LUA_EXCLUSIVE_TOUCH
#undef REDLEASE_LUA_FENCED_GET
#undef REDLEASE_LUA_FENCED_SET
#undef REDLEASE_LUA_LIB_ADMIT
#undef REDLEASE_LUA_LIB_ANNOUNCE
#undef REDLEASE_LUA_LIB_BLESS
#undef REDLEASE_LUA_LIB_BUSY
#undef REDLEASE_LUA_LIB_COMMAND_CHECKS
#undef REDLEASE_LUA_LIB_COMMANDS
#undef REDLEASE_LUA_LIB_ENDING
#undef REDLEASE_LUA_LIB_EXACT_REPLIES
#undef REDLEASE_LUA_LIB_EXTEND
#undef REDLEASE_LUA_LIB_EXTEND_SHARE
#undef REDLEASE_LUA_LIB_FOREIGN
#undef REDLEASE_LUA_LIB_GRANT_SHARE
#undef REDLEASE_LUA_LIB_GUARDED
#undef REDLEASE_LUA_LIB_HAND_OVER
#undef REDLEASE_LUA_LIB_JOIN
#undef REDLEASE_LUA_LIB_LEASE
#undef REDLEASE_LUA_LIB_LEASE_CHECKS
#undef REDLEASE_LUA_LIB_LOCK_DELAY
#undef REDLEASE_LUA_LIB_META
#undef REDLEASE_LUA_LIB_NOTIFY
#undef REDLEASE_LUA_LIB_QUEUE
#undef REDLEASE_LUA_LIB_READ
#undef REDLEASE_LUA_LIB_RELEASE_AFTER_WRITE
#undef REDLEASE_LUA_LIB_SHARES
#undef REDLEASE_LUA_LIB_TOTALS
#undef REDLEASE_LUA_LIB_VACATE
#undef REDLEASE_LUA_LIB_WRITE_RECORD
#undef REDLEASE_LUA_QUEUE_ACQUIRE
#undef REDLEASE_LUA_QUEUE_RELEASE
#undef REDLEASE_LUA_QUORUM_ACQUIRE
#undef REDLEASE_LUA_QUORUM_BREAK
#undef REDLEASE_LUA_QUORUM_RAISE
#undef REDLEASE_LUA_QUORUM_RELEASE
#undef REDLEASE_LUA_QUORUM_RENEW
#undef REDLEASE_LUA_RELEASE
#undef REDLEASE_LUA_RENEW
#undef REDLEASE_LUA_SHARES_ACQUIRE
#undef REDLEASE_LUA_SHARES_ACQUIRE_UNCONTENDED
#undef REDLEASE_LUA_SHARES_FREE
#undef REDLEASE_LUA_SHARES_RELEASE
#undef REDLEASE_LUA_SHARES_RELEASE_UNCONTENDED
#undef REDLEASE_LUA_SHARES_RENEW
#undef REDLEASE_LUA_SHARES_TOUCH

}  // namespace redlease::inline v0::detail::lua
