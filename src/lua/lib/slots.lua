-- The slots of a semaphore come in blocks, so that a grant reads and writes only one. Block N is the field "slots:N",
-- with a digit for each slot: 1 if it is taken. `full` in the totals has a digit for each block: 1 if all its slots are
-- taken. Missing digits at the end are 0.
local BLOCK_SIZE = 128

-- Returns the number and the field of the slot's block, or without a slot of the first block that has a free one.
local function find_block(full, slot)
  local number = slot and (slot - slot % BLOCK_SIZE) / BLOCK_SIZE or (string.find(full, '0', 1, true) or #full + 1) - 1
  return number, string.format('slots:%d', number)
end

-- Frees a slot of a block, or without one takes the lowest that is free. Returns the slot, the block and `full`.
local function change_slot(full, number, block, slot)
  local index = slot and slot % BLOCK_SIZE or (string.find(block, '0', 1, true) or #block + 1) - 1
  block = string.sub(block, 1, index) .. (slot and '0' or '1') .. string.sub(block, index + 2)
  if #block == BLOCK_SIZE then
    full = string.sub(full, 1, number) .. (string.find(block, '0', 1, true) and '0' or '1') .. string.sub(full, number + 2)
  end
  return number * BLOCK_SIZE + index, block, full
end
