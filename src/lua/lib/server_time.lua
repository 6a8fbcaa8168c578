-- Returns the server's time in microseconds, as a number and as text. `time`: a reply to TIME, if the script has one.
local function server_time(time)
  time = time or must('TIME')
  -- Dragonfly replies with numbers.
  local micros = time[2] .. ''
  if #micros < 6 then micros = string.format('%06d', micros) end
  return time[1] * 1000000 + micros, time[1] .. micros
end
