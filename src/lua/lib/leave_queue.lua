-- An entry has two forms: with its channel ID, or with "-" instead. Returns the second.
local function without_channel(entry)
  return (string.gsub(entry, '^(v1 %S+ %d+ %d+ %d+) %S+', '%1 -'))
end

-- Removes a waiter's entry and heartbeat. A refusal is reported, since the lease would be granted to what is left behind.
local function leave_queue(token, entry)
  local ok, refusal = pcall(must, 'ZREM', queue_key, entry, without_channel(entry))
  -- Nobody waits at a key of another type.
  if not ok and not string.find(refusal[3], 'WRONGTYPE ') then error(refusal) end
  call('HDEL', seen_key, token)
end
