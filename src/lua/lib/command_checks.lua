-- Refusing an application's commands before any of them runs, if MULTI would refuse one, or if a read may write.
--
-- The client checks the commands that it knows. If it is not sure about one, it sends "COUNT ARITY FULL_NAME" for its
-- number of words. Then the server is asked, and ARITY counts only if this user may not ask.

-- Returns 'refused' with the reason, or else nil.
local function find_mistake(is_write)
  local may_run = redis.acl_check_cmd  -- Redis 6 lacks this
  local at = first_command
  for position = 1, command_count do
    local count, arity, name, full_name = tonumber(args[at]), -1, args[at + 1], nil
    if not count then count, arity, full_name = string.match(args[at], '(%d+) (%S+) (.*)') end
    -- Only a failure behind a write would leave something half done.
    local follows_write = is_write and position > 1

    if full_name or follows_write and not may_run then
      local info, flags = redis.pcall('COMMAND', 'INFO', may_run and full_name or name)[1], {}
      if info == false then return outcome('refused', 'ERR unknown command ' .. name) end
      for _, flag in ipairs(info and info[3] or {}) do flags[flag.ok or flag] = true end
      count, arity = count + 0, info and info[2] or arity + 0
      local has_arity = count == arity or arity < 0 and count >= -arity
      if not has_arity then return outcome('refused', 'ERR wrong number of words for ' .. name) end
      if flags.noscript then return outcome('refused', 'ERR a script may not run ' .. name) end
      if not (is_write or flags.readonly) then return outcome('refused', 'ERR not known to be read-only: ' .. name) end
    end
    if follows_write and may_run then
      local is_known, is_allowed = pcall(may_run, unpack(args, at + 1, at + count))
      if not is_known then return outcome('refused', 'ERR unknown command ' .. name) end
      if not is_allowed then return outcome('refused', 'NOPERM this user may not run this ' .. name) end
    end
    at = at + count + 1
  end
end
