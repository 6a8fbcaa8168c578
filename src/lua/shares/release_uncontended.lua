-- Releases a share of a name that nobody waits for.
--
-- The replies are released, gone and taken. If somebody waits, nothing changes, and the reply is "waiters". The client
-- then sends shares/release.lua.

-- include lib/lease.lua
-- include lib/meta.lua
-- include lib/ending.lua
-- include lib/shares.lua
-- include lib/totals.lua

local token, retention_ms, request_id = unpack(ARGV)

if redis.call('EXISTS', queue_key) == 1 then return {'waiters', request_id} end

local lease = read_lease(token)
if not lease.own_share then return {loss_of(lease, token), request_id} end
local was_held = open_totals(lease, token, server_time_us())
if lease.totals.holders == 0 then
  -- The share has been released already, so a refusal to delete the empty hash must not become an error.
  redis.pcall('DEL', key)
  expire_meta(nil, 0, tonumber(retention_ms))
end
return {was_held and 'released' or 'gone', request_id}
