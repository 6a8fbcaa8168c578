-- A read under leases. The TEXT of its outcome 'done' has a 1 for each watched key that exists, and a 0 for the others.

local function read()
  local refusal = find_lost_lease() or find_mistake(false)
  if refusal then return refusal end

  local result = run_commands(redis.pcall)
  if result[1] ~= 'done' or watched_count == 0 then return result end
  local found = {}
  for i = 1, watched_count do found[i] = redis.call('PTTL', keys[2 * lease_count + i]) == -2 and '0' or '1' end
  result[2] = table.concat(found)
  return result
end
