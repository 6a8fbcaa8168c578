-- import extend_share, parse_meta, next_fence, write_meta, extend_key

-- Extends what the token of the request {token, floor, who} has already: this `share`, or else the exclusive lease.
-- Returns its "fence[/slot]"; nil if it has expired, or is spent.
local function repeat_grant(share, request, ttl, retention, now, now_text)
  if share then return extend_share(request.token, share, ttl, retention, now) end
  local meta = must('GET', meta_key)
  local last = parse_meta(meta, request.token)
  if last.spent then return nil end
  extend_key(ttl, retention)
  if last.since then return last.fence end
  -- Meta was lost, or the lease was taken without a fence. So it gets a new one.
  local fence, lead = next_fence(last_fence(meta), request.floor, now)
  write_meta(to_text(fence), lead, request.token, now_text, request.who, ttl, retention)
  return to_text(fence)
end
