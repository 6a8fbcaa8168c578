-- A waiter's channel. If its ID ends with a colon, it is a shard channel, whose messages stay in a cluster's shard. The
-- name of meta follows the ID then, and puts the channel into the slot of the lease.
local function is_sharded(channel_id)
  return string.sub(channel_id, -1) == ':'
end

-- Returns how many have received the message; nil if the server refuses.
local function publish(channel_id, message)
  if is_sharded(channel_id) then return tonumber(call('SPUBLISH', 'redlease:notify:' .. channel_id .. meta_key, message)) end
  return tonumber(call('PUBLISH', 'redlease:notify:' .. channel_id, message))
end

-- Returns nil if the server refuses to tell.
local function count_subscribers(channel_id)
  if is_sharded(channel_id) then return call('PUBSUB', 'SHARDNUMSUB', 'redlease:notify:' .. channel_id .. meta_key)[2] end
  return call('PUBSUB', 'NUMSUB', 'redlease:notify:' .. channel_id)[2]
end
