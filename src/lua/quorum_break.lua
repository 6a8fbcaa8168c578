-- Takes a lease at one server of a quorum from whoever holds it. Its next renewal does not put it back.
--
-- KEYS: lease, meta. ARGV: retention in ms; then "force" to remove a foreign lock too
-- Replies: 1 removed; 0 nothing was there; {-4, bytes} and {-5, remaining ms} as in break.lua
local key, meta_key, retention, is_forced = keys[1], keys[2], args[1], args[2] == 'force'
-- import spend_token, announce_free, expire_meta, is_foreign
local token = must('GET', key)
if not token then return 0 end
if #token == 0 or #token > 256 then return {-4, #token} end
if not is_forced and is_foreign(token) then return {-5, must('PTTL', key)} end
spend_token(token, retention)
-- The mark must last for as long as the holder may renew.
local ends_in = tonumber(call('PTTL', key)) or 0
must('DEL', key)
announce_free()
expire_meta(token, ends_in, retention)
return 1
