-- Numbers above 2^53 are no longer exact. Needs what next_fence gives, token, ttl, retention, now_text and who.
if fence > 2^53 - 2 then return {NO_FENCE} end
local granted_ttl = ttl
-- insert remember_for
local stored = call('SET', meta_key, fence_text .. ' ' .. token .. ' ' .. now_text .. ' ' .. who, 'PX', remember_for)
if stored.err then return {REFUSED, 'SET', stored.err, meta_key} end
