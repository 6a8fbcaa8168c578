-- import share_list, extend_share, parse_meta, next_fence, write_meta

-- Extends what the token of the request {token, ttl, floor, who} holds already.
-- Returns its "fence[/slot]"; nil if it holds nothing, or is spent.
local function repeat_grant(value, request, retention, now, now_text)
  if is_share_list(value) then return extend_share(value, request.token, request.ttl, retention, now) end
  if value ~= request.token then return nil end
  local meta = must('GET', meta_key)
  local last = parse_meta(meta, request.token)
  if last.spent then return nil end
  extend_key(request.ttl, retention)
  if last.since then return last.fence end
  -- Meta was lost, so the lease gets a new fence.
  local fence, lead = next_fence(meta, request.floor, now)
  write_meta(fence, lead, request.token, now_text, request.who, request.ttl, retention)
  return fence
end
