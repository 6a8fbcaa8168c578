-- How long meta lives after a grant, in ms. It has 12 hours to spare, so that few renewals need to extend it. The release
-- takes them away: see expire_meta. Needs fence, clock, granted_ttl and retention.
local life = granted_ttl + retention + 43200000 + (fence > clock and math.ceil((fence - clock) / 1048.576) or 0)
-- Formatted as in next_fence. The first part is never 0.
local life_low = life % 10000000
local remember_for = string.format('%d%07d', (life - life_low) / 10000000, life_low)
