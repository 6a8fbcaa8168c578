-- A `lease` is what a script knows of a name that is free or has shares. These members are its totals:
--   kind, holders, permits   of which kind its holders are (see share_of), how many, and with how many permits
--   limit, at_limit          the lowest limit among them, and how many have it. If none has any more, a sweep is due
--   earliest                 no share expires before this millisecond
--   fence                    of the last grant; 0: see meta
--   full                     see slots.lua
-- It also has retention, now and now_text, and `type`: that of its key, which is "hash", "string" or false.
-- import share_hash

local function make_lease(key_type, retention, now, now_text, kind, holders, permits, limit, at_limit, earliest, fence, full)
  return {kind = kind, holders = holders or 0, permits = permits or 0, limit = limit or 1, at_limit = at_limit or 0,
    earliest = earliest or 0, fence = fence or 0, full = full or '',
    type = key_type, retention = retention, now = now, now_text = now_text, newest = false}
end

-- Adds a holder to the totals.
local function count_holder(lease, permits, limit, kind)
  if lease.holders == 0 or limit < lease.limit then lease.limit, lease.at_limit = limit, 0 end
  if limit == lease.limit then lease.at_limit = lease.at_limit + 1 end
  lease.kind, lease.holders, lease.permits = kind, lease.holders + 1, lease.permits + permits
end

-- Writes the totals, together with further fields and values.
local function save_totals(lease, ...)
  must('HSET', key, TOTALS, struct.pack(TOTALS_FORMAT, lease.kind, lease.holders, lease.permits, lease.limit, lease.at_limit,
    lease.earliest, lease.fence, lease.full), ...)
end
