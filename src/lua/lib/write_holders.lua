-- A `lease` is what a script knows of a name: {holders, exists, retention, now, now_text}. `exists`: whether the key does.
-- A holder is one of parse_shares, or a new one, which has `kind` and `who` instead of `line`.
-- import share_list

-- Returns the ms until the last holder expires, as text.
local function longest_ttl(holders)
  local longest = 1
  for index = 1, #holders do
    if holders[index].remaining > longest then longest = holders[index].remaining end
  end
  return string.format('%.0f', longest)
end

-- Writes the key. There is at least one holder. Returns false if another client has created or removed the key since it
-- was read, which only a server whose scripts are not atomic allows.
local function write_holders(lease, ttl)
  local value = lease.holders[1].token
  if lease.holders[1].kind ~= 'exclusive' then
    local lines = {LIST_HEADER}
    for index, holder in ipairs(lease.holders) do
      lines[index + 1] = holder.line or
        holder.token .. string.format(' %.0f ', math.floor(lease.now / 1000) + holder.remaining) ..
        holder.fence .. holder.slot .. ' ' .. lease.now_text .. ' ' .. string.gsub(holder.who, '\n', ' ') .. '\n'
    end
    value = table.concat(lines)
  end
  if not must('SET', key, value, lease.exists and 'XX' or 'NX', 'PX', ttl) then return false end
  lease.exists = true
  return true
end
