-- How long meta lives after a grant, in ms. It has 12 hours to spare, so that few renewals need to extend it. The release
-- takes them away: see expire_meta. Needs fence, clock, granted_ttl and retention.
local lead = fence > clock and (fence - clock) / 1048.576 or 0
local remember_for = string.format('%.0f', granted_ttl + retention + 43200000 + lead)
