-- Running an application's commands, up to the first that fails.

-- `call` runs one command, as redis.pcall does. The outcome is 'done' with the replies, 'failed' with an error and the
-- position of its command, or 'too_large' if no connection could take the replies. With 'done', their size follows.
local function run_commands(call)
  local MAX_SIZE = 15 * 2^20
  local size, start = 0, first_command
  local outcome = {'done', '', nil, nil, nil, nil, nil, nil}  -- with room to spare, since growing a table is slow
  while start <= last_word do
    if args[start] == '?' then start = start + 2 end  -- see lib/command_checks.lua
    local last = start + args[start]
    local reply = call(unpack(args, start + 1, last))
    if type(reply) == 'table' and reply.err then return {'failed', '', reply.err, #outcome - 1}, 0 end
    local exact, reply_size = exact_reply(reply, start + 1, 1)
    outcome[#outcome + 1], size, start = exact, size + reply_size, last + 1
  end
  if size > MAX_SIZE then return {'too_large', ''}, 0 end
  return outcome, size
end
