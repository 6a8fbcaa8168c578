-- Releases a share, and admits the waiters that fit then. An exclusive holder comes here if the first waiter wants a
-- share. A withdrawal of any kind comes here too, because this one request is enough whatever it finds. If that is a
-- waiter that gives up, `entry` is its queue entry, and it releases the lease in case that has just been handed to it.
--
-- The argument 'brief' and the replies released, released_unannounced, gone and taken are as in queue/release.lua.

-- include lib/lease.lua
-- include lib/meta.lua
-- include lib/bless.lua
-- include lib/ending.lua
-- include lib/notify.lua
-- include lib/queue.lua
-- include lib/hand_over.lua
-- include lib/shares.lua
-- include lib/extend_share.lua
-- include lib/totals.lua
-- include lib/grant_share.lua
-- include lib/admit.lua
-- include lib/vacate.lua

local token, retention_ms, entry = unpack(ARGV)
local request_id = ARGV[#ARGV]
retention_ms = tonumber(retention_ms)

local function release()
  local lease = read_lease(token)
  local is_owner = lease.owner == token
  if lease.type ~= 'shares' and not is_owner then return loss_of(lease, token) end

  lease.is_brief = ARGV[#ARGV - 1] == 'brief'
  local now_us = server_time_us()
  local was_held = open_totals(lease, token, now_us) or is_owner
  -- Even if the token held nothing, a sweep may have freed permits, or it was a waiter that held up others.
  local outcome = pass_on(lease, token, retention_ms, now_us)
  if was_held then return outcome end
  if lease.totals.holders == 0 or is_share_token(token) then return 'gone' end
  return 'taken'
end

-- A waiter must leave the queue even if the release fails, and the release must happen even if it cannot leave. So a
-- refusal to leave is reported only at the end, by trying again.
local has_left = entry == '' or pcall(leave_queue, token, entry)
local outcome = release()
if not has_left then leave_queue(token, entry) end
return {outcome, request_id}
