-- Part of a function, from which it returns 'refused' with a reason if MULTI would refuse one of the application's
-- commands, or if that of a read may write.
--
-- The client checks the commands that it knows. If it is not sure about one, it puts '?' and "ARITY FULL_NAME" in front
-- of its number of words. Then the server is asked, and ARITY counts only if this user may not ask.
local at, follows_write = first_command, false  -- only a failure behind a write would leave something half done
while at <= last_word do
  local arity, full_name = -1, nil
  if args[at] == '?' then at, arity, full_name = at + 2, args[at + 1]:match('(%S+) (.*)') end
  local count, name = args[at] + 0, args[at + 1]
  local may_run = (full_name or follows_write) and redis.acl_check_cmd  -- Redis 6 lacks this

  if full_name or follows_write and not may_run then
    local info, flags = redis.pcall('COMMAND', 'INFO', may_run and full_name or name)[1], {}
    if info == false then return {'refused', '', 'ERR unknown command ' .. name} end
    for _, flag in ipairs(info and info[3] or {}) do flags[flag.ok or flag] = true end
    arity = info and info[2] or arity + 0
    local has_arity = count == arity or arity < 0 and count >= -arity
    if not has_arity then return {'refused', '', 'ERR wrong number of words for ' .. name} end
    if flags.noscript then return {'refused', '', 'ERR a script may not run ' .. name} end
    if not (is_write or flags.readonly) then return {'refused', '', 'ERR not known to be read-only: ' .. name} end
  end
  if follows_write and may_run then
    local is_known, is_allowed = pcall(may_run, unpack(args, at + 1, at + count))
    if not is_known then return {'refused', '', 'ERR unknown command ' .. name} end
    if not is_allowed then return {'refused', '', 'NOPERM this user may not run this ' .. name} end
  end
  at, follows_write = at + count + 1, is_write
end
