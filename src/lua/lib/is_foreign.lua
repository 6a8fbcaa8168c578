-- import has_token_form, parse_meta

-- Returns whether the key's value is not one of our tokens. Meta vouches for a token of another form that was adopted.
local function is_foreign(value)
  return not has_token_form(value) and not parse_meta(call('GET', meta_key), value).since
end
