-- import has_token_form, parse_meta

-- Returns the holder of an exclusive lease for a reply: `who` of parse_meta; " " if the lease is ours but was taken
-- without a fence; "" if it is another library's lock, whose release wakes no waiter.
local function holder_of(token)
  local who = parse_meta(call('GET', meta_key), token).who
  if who then return who end
  return has_token_form(token) and ' ' or ''
end
