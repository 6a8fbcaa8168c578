-- import share_of, slots, totals

-- Returns the ms until expired shares are looked for. The delay grows with the holders, so that sweeps take only a few
-- per cent of the server's time, however many there are and however their expiries are spread.
local function until_sweep(lease)
  return lease.earliest + (lease.holders - lease.holders % 16) / 16 - (lease.now - lease.now % 1000) / 1000
end

-- Returns the lease for the result of read_key, without the token's `share`: that is released, or has expired. Also
-- returns whether it had time left.
local function open_lease(totals, token, share, retention, now, now_text)
  if not totals then return make_lease(false, retention, now, now_text) end
  local lease = make_lease('hash', retention, now, now_text, struct.unpack(TOTALS_FORMAT, totals))
  local remaining, grant
  if share then
    -- import parse_share, remove_share
    remaining, grant = parse_share(share, now)
    remove_share(lease, token, grant)
  end
  if lease.holders > 0 and until_sweep(lease) < 0 then
    -- import sweep
    sweep(lease)
  end
  return lease, share and remaining >= 0
end
