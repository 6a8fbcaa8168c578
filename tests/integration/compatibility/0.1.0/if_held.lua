-- Runs an application's commands, but only if it still holds its leases. The application sends this script itself.
--
-- Redis runs one script at a time, so no lease can pass to somebody else between the comparisons and the commands.
-- KEYS has the key and the meta key of each lease, and then the commands' keys. ARGV has the number of leases, the
-- owner token and the fence of each, and then each command as its number of words, followed by those words.
local lease_count = tonumber(ARGV[1])

local function is_held(key, meta_key, owner_token, fence)
  local meta = redis.call('GET', meta_key)  -- the last grant: "v1 FENCE OWNER_TOKEN TIME HOLDER"
  -- The key is a hash if readers or a semaphore have the name now. pcall keeps GET from ending the script then.
  if redis.pcall('GET', key) ~= owner_token then return false end
  -- A delayed acquire can bring a token back after another holder, but meta then has another fence. The pattern also
  -- fails for a key that remains after its release, which meta marks with a "-" in place of the last space.
  return not meta or fence == 'none' or string.match(meta, '^v1 (%d+) %S+ %d+ ') == fence
end

for i = 1, lease_count do
  local key = KEYS[2 * i - 1]
  if not is_held(key, KEYS[2 * i], ARGV[2 * i], ARGV[2 * i + 1]) then
    -- The application's client may have sent this command before, and that attempt may have run.
    return redis.error_reply('LEASELOST the lease ' .. key .. ' is not held here, so this attempt has written nothing')
  end
end

local replies = {}
local at = 2 * lease_count + 2
while at <= #ARGV do
  local word_count = tonumber(ARGV[at])
  replies[#replies + 1] = redis.call(unpack(ARGV, at + 1, at + word_count))
  at = at + word_count + 1
end
return replies
