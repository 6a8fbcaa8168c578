-- Part of a function, from which it returns 'gone' or 'taken' with the position of the first lease that is not held.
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
