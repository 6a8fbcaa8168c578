-- Releasing the leases of Client::update in the script of its write. A repeat releases again, which is harmless.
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
-- include queue/release.lua
    end
    local has_ended, answer = pcall(release_in_queue, {key, meta_key, keys[queue_at], keys[queue_at + 1]},
      {args[2 * i + 2], retention_ms, '', min_hold_ms, hold, ''})
    reply[2] = reply[2] .. (has_ended and answer[1] or 'failed') .. ' '
  end
end
