-- Meta is "fence token since host:pid label". The third space becomes "-" when the token is spent: it was released, and
-- the key stands only for its min_hold. `meta`: any reply to GET.
-- Returns {fence}, with "0" for none. If that grant was this token's, also {since, spent, who}; `who` begins with the mark.
local function parse_meta(meta, token)
  local fence = type(meta) == 'string' and string.match(meta, '^%d+')
  if not fence then return {fence = '0'} end
  local since_at = #fence + #token + 3
  if string.sub(meta, #fence + 1, since_at - 1) ~= ' ' .. token .. ' ' then return {fence = fence} end
  local since, who, mark = string.match(meta, '^(%d+)(([ -]).*)', since_at)
  return {fence = fence, since = since, spent = mark == '-', who = who}
end
