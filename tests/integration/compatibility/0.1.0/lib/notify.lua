-- Messages to waiters. Each waiter subscribes to a channel of its own, and its queue entry has that channel's ID.
--
-- The users of a server share these channels, so another tenant may hear a message, and publish an answer. No message
-- may therefore contain a token. A grant carries a proof instead (see hand_over.lua), and a waiter that gets any other
-- message only asks again.

-- Returns the name of a channel, and whether it is a shard channel, whose messages stay within a cluster's shard.
-- The ID of a shard channel ends with a colon. The name of meta follows it, and puts the channel into the lease's slot.
local function channel_name(channel_id)
  if string.sub(channel_id, -1) == ':' then return 'redlease:notify:' .. channel_id .. meta_key, true end
  return 'redlease:notify:' .. channel_id, false
end

-- Returns how many clients have received the message, or nil if the server refuses to publish.
local function publish(channel_id, message)
  local channel, is_sharded = channel_name(channel_id)
  if is_sharded then return tonumber(redis.pcall('SPUBLISH', channel, message)) end
  return tonumber(redis.pcall('PUBLISH', channel, message))
end

-- Returns how many clients subscribe to the channel, or nil if the server refuses to tell.
local function count_subscribers(channel_id)
  local channel, is_sharded = channel_name(channel_id)
  if is_sharded then return redis.pcall('PUBSUB', 'SHARDNUMSUB', channel)[2] end
  return redis.pcall('PUBSUB', 'NUMSUB', channel)[2]
end
