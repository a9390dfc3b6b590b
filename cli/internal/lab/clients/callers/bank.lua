local balances, counters = state.map("balances"), state.map("counters")
local commands, queries = {}, {}

function commands.fill(first, count)
  for id = first, first + count - 1 do balances:set(id, 1000000) end
  return count
end

function commands.transfer(from, to, amount)
  local have = balances:get(from)
  if have < amount then fail("no_funds") end
  balances:set(from, have - amount)
  balances:set(to, balances:get(to) + amount)
  return "OK"
end

function queries.balance(id) return balances:get(id) end

-- Counts a call. The result has 1,000 bytes, and begins with the caller and its count.
function commands.step(caller)
  local head = string.format("%s %d ", caller, counters:add(caller, 1))
  return head .. string.rep(".", 1000 - #head)
end

function queries.steps()
  local sum = 0
  for _, count in counters:pairs() do sum = sum + count end
  return sum
end

return { name = "bank", version = 1, commands = commands, queries = queries }
