-- The frame around each script that uses `must`.
--
-- A line "import NAME" in a comment defines the functions of lib/NAME.lua, unless an earlier line did. Lua creates a
-- function anew in each run, so imports come as late as possible. Of the script's variables, these functions use only
-- the names of its keys: key, meta_key, queue_key and seen_key.

-- Runs a command that may fail. A refusal is returned as {err = text}.
local call = redis.pcall

-- Runs a command. A refusal ends the script with the reply {-2, command, error, key}. Earlier writes stay.
local function must(command, ...)
  local reply = call(command, ...)
  if reply and type(reply) == 'table' and reply.err then error({-2, command, reply.err, ... or KEYS[1]}) end
  return reply
end

local finished, script_reply = pcall(function()
-- script
end)
if finished or type(script_reply) == 'table' then return script_reply end
error(script_reply, 0)
