-- The frame around each script.
--
-- The last argument of a request is its ID, and the reply repeats it: "ID:integer", "ID" for 1, "ID text", or an array
-- that ends with it. So the client notices a reply that answers another request. The scripts' own comments leave the ID out.
--
-- A line "import NAME" in a comment defines the functions of lib/NAME.lua, unless a line that is not indented did. Lua
-- creates a function anew in each run, so imports come as late as possible. Of the script's variables, these functions use only
-- the names of its keys: key, meta_key, queue_key and seen_key.
--
-- What a script has before a line "frame" in a comment is its shortcut for the common case. That runs before any function
-- exists, so it adds the ID to its reply itself, and leaves each refusal to the rest of the script.
local keys, args = KEYS, ARGV
local request_id = args[#args]

-- Runs a command that may fail. A refusal is returned as {err = text}.
local call = redis.pcall

-- shortcut
args[#args] = nil
local type = type

-- Runs a command. A refusal ends the script with the reply {-2, command, error, key}. Earlier writes stay.
local function must(command, ...)
  local reply = call(command, ...)
  if reply and reply ~= 0 and type(reply) == 'table' and reply.err then error({-2, command, reply.err, ... or keys[1] or ''}) end
  return reply
end

local finished, script_reply = pcall(function()
-- script
end)
if script_reply == 1 then return request_id end
local reply_type = type(script_reply)
if reply_type == 'table' then
  script_reply[#script_reply + 1] = request_id
  return script_reply
end
if not finished then error(script_reply, 0) end
return request_id .. (reply_type == 'number' and ':' or ' ') .. script_reply
