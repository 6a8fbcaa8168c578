-- Deletes a lease that the caller holds, without looking at the queue. It is sent while a cluster moves the lease's
-- slot, when only scripts with a single key can run. The first waiter finds the lease free with its next request.
local key = KEYS[1]
local token, request_id = unpack(ARGV)

local owner = redis.call('GET', key)
if not owner then return {'gone', request_id} end
if owner ~= token then return {'taken', request_id} end
redis.call('DEL', key)
return {'released', request_id}
