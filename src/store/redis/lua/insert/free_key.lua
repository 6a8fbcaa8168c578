-- Frees the key, and tells those who wait how many they are. Each asks after a random backoff, which grows with that.
local deleted = call('DEL', key)
if type(deleted) == 'table' then return {REFUSED, 'DEL', deleted.err, key} end
local channel = 'redlease:inbox:free:' .. key
local waiting = call('PUBSUB', 'NUMSUB', channel)
if not waiting.err and waiting[2] > 0 then call('PUBLISH', channel, waiting[2]) end
