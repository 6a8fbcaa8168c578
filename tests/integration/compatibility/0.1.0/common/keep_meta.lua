-- Lets meta outlive a lease that is being renewed. The client sends this in front of a renewal now and then: see
-- meta_refresh.hpp. It is a script of its own so that the renewal has only one key, and works while a slot moves.
local meta_key = KEYS[1]
local meta_ttl_ms, request_id = unpack(ARGV)

-- Meta may have more time already, because its fence is ahead of the clock or another share lasts longer.
local remaining_ms = redis.call('PTTL', meta_key)
if remaining_ms >= 0 and remaining_ms < tonumber(meta_ttl_ms) then redis.call('PEXPIRE', meta_key, meta_ttl_ms) end
return {'kept', request_id}
