-- import admit, leave_queue

-- Admits the waiters ahead of a request, then the request if it fits, then those that it no longer holds up.
-- Returns its "fence[/slot]"; or nil, and what explain_busy returns.
local function request_turn(lease, request)
  local holders = lease.holders
  request.permits, request.limit, request.kind = share_of(request.token)
  local has_waiters = (tonumber(call('ZCARD', queue_key)) or 0) > 0
  local ahead = has_waiters and admit(lease, request.token, true) or {callers_turn = true}
  -- A waiter whose entry was lost still has its position.
  local arrival = (request.arrival or 0) + 0
  local is_next = ahead.callers_turn or ahead.blocked and arrival > 0 and arrival < ahead.blocked.arrival + 0
  local fits = is_next and not first_conflict(holders, request.permits, request.limit)
  local leaves = request.how == 'l' and not fits or request.how and has_waiters and fits
  if leaves then leave_queue(request.token, request.entry) end
  if fits then
    holders[#holders + 1], request.remaining = request, request.ttl + 0
    if not commit_grants(lease, #holders, must('GET', meta_key)) then return nil, 0, '' end
  end
  if has_waiters and (fits or leaves) then admit(lease, request.token, false) end
  if fits then return request.fence .. request.slot end
  -- import explain_busy
  return nil, explain_busy(holders, request, ahead.blocked)
end
