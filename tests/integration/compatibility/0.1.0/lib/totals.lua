-- The totals of a name's shares, the slots of a semaphore, and the removal of shares.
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
