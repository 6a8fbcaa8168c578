-- The keys of a lease, the server's clock, and the functions that most scripts need.

-- Each script gets the keys in this order, and only as many as it uses. docs/protocol.md describes their contents.
local key, meta_key, queue_key, seen_key = unpack(KEYS)

local MAX_TOKEN_SIZE = 256

-- Returns whether a reply of redis.pcall is an error.
local function is_error(reply)
  return type(reply) == 'table' and reply.err ~= nil
end

-- Returns whether a reply of redis.pcall is an error other than "the key has another type".
local function is_refusal(reply)
  return is_error(reply) and not string.find(reply.err, 'WRONGTYPE ')
end

-- Writes a whole number with all its digits. Lua and some servers would write a large one with an exponent.
-- The format %d is faster, but a server with 32 bits cannot use it for large numbers.
local function digits(number)
  if number < 2^31 then return string.format('%d', number) end
  return string.format('%.0f', number)
end

local function server_time_us()
  local time = redis.call('TIME')
  return tonumber(time[1]) * 1000000 + tonumber(time[2])
end

-- The token of a semaphore's holder or of a reader ends with a plus sign and what it asks for.
local function is_share_token(token)
  return string.find(token, '+', 1, true) ~= nil
end

-- Returns enough of the key's value for the client to tell whose token it is. The value may be data of any size.
local function shortened(owner)
  return string.sub(owner, 1, MAX_TOKEN_SIZE + 1)
end
