-- Returns the position of the holder whose field has this value, or nil.
local function index_of(holders, field, wanted)
  for index = 1, #holders do
    if holders[index][field] == wanted then return index end
  end
  return nil
end
