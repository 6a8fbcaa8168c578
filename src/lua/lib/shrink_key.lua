-- import write_holders

-- Writes the key after holders were removed.
local function shrink_key(lease)
  if #lease.holders == 0 then
    must('DEL', key)
  else
    -- A server without memory refuses SET, unless the script has written something before.
    local ttl = longest_ttl(lease.holders)
    must('PEXPIRE', key, ttl)
    write_holders(lease, ttl)
  end
end
