-- Extends a share, but only if it has not expired. Like renew.lua, it never shortens one.
--
-- The replies are "renewed, GRANT", gone and taken. GRANT tells the fence to a process that has adopted the token.

-- include lib/lease.lua
-- include lib/shares.lua
-- include lib/extend_share.lua

local token, ttl_ms, request_id = unpack(ARGV)

local lease = read_lease(token)
local grant = extend_share(lease, token, tonumber(ttl_ms), server_time_us())
if not grant then return {loss_of(lease, token), request_id} end
return {'renewed', grant, request_id}
