-- The request and the reply of the scripts in ../data, and the check of their leases.
--
-- `keys` begins with the key and the meta key of each lease, and the keys of the commands. `args` begins with the four
-- values below, the owner token and the fence of each lease, and each command as its number of words and those words.
-- The reply is "WORD, TEXT, NUMBER, LEASES, REPLY..., request_id". LEASES tells of an acquire or of releases.
local max_size = args[1] + 0       -- the largest replies that the client's connection takes
local lease_count = args[2] + 0
local watched_count = args[3] + 0  -- how many of the commands' keys a read looks up, or a write needs to exist
local command_count = args[4] + 0
local first_command = 5 + 2 * lease_count

local function outcome(word, text, number)
  return {word, text or '', number or 0, ''}
end

-- Returns 'gone' or 'taken' with the position of the first lease that is not held, or else nil.
local function find_lost_lease()
  for i = 1, lease_count do
    local token, fence = args[2 * i + 3], args[2 * i + 4]
    -- The key is a hash if readers or a semaphore have the name now, and its GET then fails.
    local stored_token = redis.pcall('GET', keys[2 * i - 1])
    if type(stored_token) == 'table' and not string.find(stored_token.err, 'WRONGTYPE ') then
      redis.call('GET', keys[2 * i - 1])  -- any other refusal ends the script, since it shows no loss
    end
    if stored_token ~= token then return outcome(stored_token and 'taken' or 'gone', '', i) end

    -- A delayed acquire can bring a token back after another holder, but meta then has another fence. Meta is "v1 FENCE
    -- OWNER_TOKEN TIME HOLDER", with a "-" in place of the last space if the key only remains after its release.
    local meta = fence ~= '0' and redis.call('GET', keys[2 * i])
    if meta and string.match(meta, '^v1 (%d+) [^ ]+ %d+ ') ~= fence then return outcome('taken', '', i) end
  end
end

-- Returns 'expired' with the position of the first watched key that does not exist, or else nil.
local function find_missing_key()
  for i = 1, watched_count do
    if redis.call('PTTL', keys[2 * lease_count + i]) == -2 then return outcome('expired', '', i) end
  end
end

-- If the replies do not fit this connection, the client asks again on its connection for large values.
local function reply_with(result, leases)
  if result[1] == 'done' and result[3] > max_size then result = outcome('large') end
  result[4] = leases
  result[#result + 1] = args[#args]
  return result
end
