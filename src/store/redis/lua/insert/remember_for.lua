-- How long meta lives after a grant, in ms. It has 6 to 12 hours to spare, so that few renewals need to extend it. The
-- release takes them away: see expire_meta. Needs fence, clock, granted_ttl and retention.
-- A constant saves parsing and formatting numbers. Seven digits are less than 3 hours.
local remember_for = '43200000'
if fence > clock or #granted_ttl > 7 or #retention > 7 then
  local lead = fence > clock and math.ceil((fence - clock) / 1048.576) or 0
  remember_for = string.format('%.0f', granted_ttl + retention + 43200000 + lead)
end
