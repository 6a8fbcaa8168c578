-- How the shares of a semaphore, or readers, are stored and read.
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
