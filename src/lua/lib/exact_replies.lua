-- Passing the replies of an application's commands through Lua, which rounds any integer from 2^53 on.

-- Returns a reply of the command whose name is args[name_at], and its size, in which each element counts 32 bytes more
-- than its text. A rounded counter is read again as text, and other rounded numbers become errors.
local function exact_reply(reply, name_at, depth)
  local kind = type(reply)
  if kind == 'string' then return reply, 32 + #reply end
  if kind == 'number' and (reply >= 2^53 or reply <= -2^53) then
    local name = string.upper(args[name_at])
    if name == 'HINCRBY' then reply = redis.pcall('HGET', args[name_at + 1], args[name_at + 2]) end
    if string.find(name, '^[DI][EN]CRB?Y?$') then reply = redis.pcall('GET', args[name_at + 1]) end
    if type(reply) ~= 'string' then reply = {err = 'INEXACT this has run, but Lua has rounded its reply'} end
    return reply, 96
  end
  if kind ~= 'table' then return reply, 32 end
  if reply.ok or reply.err then return reply, 32 + #(reply.ok or reply.err) end

  local size = depth > 7 and math.huge or 32  -- hiredis cannot read more levels
  for i = 1, #reply do
    local element, element_size = exact_reply(reply[i], name_at, depth + 1)
    reply[i], size = element, size + element_size
  end
  return reply, size
end
