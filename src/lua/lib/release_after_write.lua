-- Releasing the leases of Client::update in the script of its write.
--
-- The record's key then follows the keys `queue` and `seen` of each lease. The deadline follows meta_expiry_ms and
-- 'brief' or '' for each lease, min_hold_ms, and retention_ms. Without a release, it follows only the word 'keep'.

local function release_uncontended(KEYS, ARGV)
-- include release.lua
end

local function release_in_queue(KEYS, ARGV)
-- include queue/release.lua
end

-- Returns the first word of each release's reply. After 'not_exclusive' or 'failed', the lease is unchanged, and the
-- client releases it by a request of its own. A repeat releases again, which is harmless.
local function release_leases()
  local min_hold_ms, retention_ms = args[#args - 3], args[#args - 2]
  if retention_ms == 'keep' then return '' end
  local key_offset, argument_offset = #keys - 1 - 2 * lease_count, #args - 4 - 2 * lease_count
  local words = {}
  for i = 1, lease_count do
    local own_keys = {keys[2 * i - 1], keys[2 * i], keys[key_offset + 2 * i - 1], keys[key_offset + 2 * i]}
    local token = args[2 * i + 3]
    local meta_expiry_ms, hold = args[argument_offset + 2 * i - 1], args[argument_offset + 2 * i]
    local has_ended, reply = false, nil
    if min_hold_ms == 'none' and hold == '' then
      has_ended, reply = pcall(release_uncontended, own_keys, {token, meta_expiry_ms, ''})
    end
    if not has_ended or reply[1] == 'waiters' then
      has_ended, reply = pcall(release_in_queue, own_keys, {token, retention_ms, '', min_hold_ms, hold, ''})
    end
    words[i] = has_ended and reply[1] or 'failed'
  end
  return words
end
