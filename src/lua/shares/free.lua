-- Releases a share without looking at the queue. It is sent while a cluster moves the lease's slot, when only scripts
-- with a single key can run. The first waiter finds the free permits with its next request.

-- include lib/lease.lua
-- include lib/shares.lua
-- include lib/totals.lua

local token, request_id = unpack(ARGV)

local lease = read_lease(token)
if not lease.own_share then return {loss_of(lease, token), request_id} end
local was_held = open_totals(lease, token, server_time_us())
-- The share has been released already, so a refusal to delete the empty hash must not become an error.
if lease.totals.holders == 0 then redis.pcall('DEL', key) end
return {was_held and 'released' or 'gone', request_id}
