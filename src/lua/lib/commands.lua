-- Running an application's commands, up to the first that fails.

-- `call` runs one command, as redis.pcall does. The outcome is 'done' with the size of the replies and those replies,
-- 'failed' with the error and the position of its command, or 'too_large' if no connection could take the replies.
local function run_commands(call)
  local MAX_SIZE = 15 * 2^20
  local result, size, at = outcome('done'), 0, first_command
  for position = 1, command_count do
    local last = at + (tonumber(args[at]) or string.match(args[at], '%d+'))
    local reply = call(unpack(args, at + 1, last))
    if type(reply) == 'table' and reply.err then return outcome('failed', reply.err, position) end
    local exact, reply_size = exact_reply(reply, at + 1, 1)
    result[4 + position], size, at = exact, size + reply_size, last + 1
  end
  if size > MAX_SIZE then return outcome('too_large') end
  result[3] = size
  return result
end
