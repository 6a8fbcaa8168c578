-- Does for a share what exclusive/touch.lua does for an exclusive lease, and has the same replies.

-- include lib/lease.lua
-- include lib/shares.lua

local token, request_id = unpack(ARGV)

local lease = read_lease(token)
if not lease.own_share then return {'not_held', request_id} end
local remaining_ms = parse_share(lease.own_share, server_time_us())
if remaining_ms < 0 then return {'not_held', request_id} end

local key_remaining_ms = redis.call('PTTL', key)
if key_remaining_ms > 0 then redis.call('PEXPIRE', key, digits(key_remaining_ms)) end
if key_remaining_ms < 0 then redis.call('HSET', key, token, lease.own_share) end
return {'touched', remaining_ms, request_id}
