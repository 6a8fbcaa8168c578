-- import share_hash, slots

-- The shortcut for one permit of a semaphore whose holders have the same limit, or higher ones. It does what open_lease
-- and commit_grants would, without their tables, for two thirds of the time. Returns "fence/slot"; nil leaves the request
-- to them.
local function take_permit(token, ttl, clock, fence, meta, meta_life, details, now_ms)
  local fields = call('HMGET', key, TOTALS, token)
  if not fields[1] or fields[2] then return nil end
  local kind, holders, permits, limit, at_limit, earliest, last, full = struct.unpack(TOTALS_FORMAT, fields[1])
  if kind ~= 'semaphore' or at_limit == 0 or string.sub(token, 50) ~= string.format('+1/%d', limit) then return nil end
  if permits >= limit or now_ms > earliest or last >= clock then return nil end
  local number, field = find_block(full)
  local block, key_life, expiry = call('HGET', key, field) or '', call('PTTL', key), now_ms + ttl
  if block.err or type(key_life) ~= 'number' or key_life < 0 then return nil end
  -- Meta must outlive the other shares too, and has hours to spare for that.
  if now_ms + key_life > expiry + 3600000 then return nil end

  if not call('SET', meta_key, meta, 'PX', meta_life).ok then return nil end
  if now_ms + key_life < expiry and call('PEXPIRE', key, ttl) ~= 1 then return nil end
  local slot
  slot, block, full = change_slot(full, number, block)
  local grant = fence .. string.format('/%d', slot)
  local totals = struct.pack(TOTALS_FORMAT, kind, holders + 1, permits + 1, limit, at_limit + 1,
    expiry < earliest and expiry or earliest, clock, full)
  local added = call('HSET', key, TOTALS, totals, token, string.format('%d ', expiry) .. grant, grant, details, field, block)
  return (added == 2 or added == 3) and grant  -- the share, its details, and perhaps a block
end
