-- Takes a lease at one server of a quorum from whoever holds it. Its next renewal does not put it back.
--
-- KEYS: lease, meta. ARGV: retention in ms
-- Replies: 1 removed; 0 nothing was there; {-4, bytes} the value is no owner token; {-2, command, error, key} the server
--   refused a command
local REFUSED, NO_TOKEN = -2, -4
local call = redis.pcall
local key, meta_key, retention = KEYS[1], KEYS[2], ARGV[1]

local token = call('GET', key)
if type(token) == 'table' then return {REFUSED, 'GET', token.err, key} end
if not token then return 0 end
if #token == 0 or #token > 256 then return {NO_TOKEN, #token} end
-- insert spend_token
-- The mark must last for as long as the holder may renew.
local ends_in = tonumber(call('PTTL', key)) or 0
-- insert free_key
-- insert expire_meta
return 1
