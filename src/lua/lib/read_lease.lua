-- import server_time, share_list

-- Returns the lease (see write_holders) if the value is a share list, else nil.
local function read_lease(value, retention)
  if not is_share_list(value) then return nil end
  -- import parse_shares
  local now, now_text = server_time()
  local holders = parse_shares(value, now)
  return holders and {holders = holders, exists = true, retention = retention, now = now, now_text = now_text}
end
