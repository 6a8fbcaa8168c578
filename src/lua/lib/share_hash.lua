-- While a name has shares, its key is a hash with these fields:
--   redlease:shares:1   the totals, which totals.lua explains
--   TOKEN               a share: "expiry grant". The expiry is its last millisecond by the server's clock, and the grant
--                       is "fence[/slot]"
--   GRANT               "since host:pid label" of that share, which a renewal thus need not write again
--   slots:N             see slots.lua
local TOTALS = 'redlease:shares:1'

-- The totals are kind, holders, permits, limit, at_limit, earliest, fence and full: strings that end with a zero byte, and
-- doubles. A text would take the server four times as long to read and write.
local TOTALS_FORMAT = '<sdddddds'  -- luacheck: ignore 211
