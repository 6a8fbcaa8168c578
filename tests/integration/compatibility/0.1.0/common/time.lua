-- Tells the server's time. It is a script because some proxies do not let TIME through. It uses no key, but may be
-- given one, by which a proxy finds the server.
local request_id = ARGV[1]

local time = redis.call('TIME')
return {'time', tonumber(time[1]) * 1000000 + tonumber(time[2]), request_id}
