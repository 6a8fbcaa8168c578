-- Gives a lease back and grants it to the next waiter. A waiter leaves the queue.
--
-- KEYS: lease, meta, queue, seen
-- ARGV: token, retention in ms
--   of a waiter also: its entry in the queue (else "")
--   with min_hold also: that in ms. 0: release at once, unless it was released with a min_hold before
-- Replies: 1 released; 2 released, and a waiter could not be notified; 3 it was given back before, and stands only for its
--   min_hold; 0 gone; -1 taken; {-2, command, error, key} the server refused a command
local REFUSED = -2
local call = redis.pcall
local keys, args = KEYS, ARGV
local key, meta_key, queue_key, seen_key = keys[1], keys[2], keys[3], keys[4]
local token, retention, own_entry, min_hold = args[1], args[2], args[3], args[4]

local holder = call('GET', key)
local reply, stands = 1, false
-- In how many ms the name is free; false: this call does not decide that. A lease that has expired is cleaned up too.
local ends_in = not holder and 0
if holder == token then
  if min_hold then
    local meta = call('GET', meta_key)
    if type(meta) == 'table' then meta = false end
    -- insert remembered
    if mark == '-' then
      reply, stands = 3, true
    elseif min_hold ~= '0' then
      -- What is left of the minimum is counted from the grant; if meta has forgotten that, from now.
      local time = call('TIME')
      if time.err then return {REFUSED, 'TIME', time.err, key} end
      local now, minimum = time[1] * 1000000 + time[2], min_hold * 1000
      local left = math.ceil(math.min(minimum, (since or now) + minimum - now) / 1000)
      if left > 0 then
        -- A server without memory refuses SET, unless the script has written something before.
        local set = call('PEXPIRE', key, left)
        if type(set) == 'table' then return {REFUSED, 'PEXPIRE', set.err, key} end
        if since then
          local holder_at = since_at + #since
          call('SET', meta_key, string.sub(meta, 1, holder_at - 1) .. '-' .. string.sub(meta, holder_at + 1), 'KEEPTTL')
        end
        stands, ends_in = true, left
        -- Nobody who waits knows yet that the key ends sooner. The first are told to ask: more than one, since the first
        -- may leave or die before that, and no more than three, however many wait.
        local notified = 0
        for _, entry in ipairs(call('ZRANGE', queue_key, 0, 15)) do
          local waiter, channel_id = string.match(entry, '^(%S+) %d+ %d+ %d+ (%S+)')
          local receivers = waiter and channel_id ~= '-' and call('PUBLISH', 'redlease:inbox:' .. channel_id, waiter) or 0
          if type(receivers) == 'table' then
            reply = 2
            break
          end
          notified = notified + receivers
          if notified > 2 then break end
        end
      end
    end
  end
  if not stands then
    -- Only with somebody in the queue are meta and the time looked at.
    local meta, seconds, now, now_text
    local asker = false
    -- insert hand_over
    if notify_failed then reply = 2 end
    if not next_holder then
      local deleted = call('DEL', key)
      if deleted ~= 1 and type(deleted) == 'table' then return {REFUSED, 'DEL', deleted.err, key} end
      ends_in = 0
    end
  end
end
-- A shortcut for brief leases. While a key has the token that meta was written for, meta has just under 12 hours left
-- only if the clock has reached its fence. A token that was adopted and never renewed comes with a min_hold.
local meta_life = holder == token and ends_in and not min_hold and call('PTTL', meta_key)
if type(meta_life) == 'number' and meta_life > 43100000 and meta_life <= 43200000 then
  call('PEXPIRE', meta_key, retention)
elseif ends_in then
  -- insert expire_meta
end
if own_entry and own_entry ~= '' then
  -- insert leave_queue
end
if holder == token then return reply end
if type(holder) == 'table' then return {REFUSED, 'GET', holder.err, key} end
return holder and -1 or 0
