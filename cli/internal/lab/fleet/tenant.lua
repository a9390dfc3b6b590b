-- A small machine: 100 rows, and a counter that the ledger checks.
local rows, count = state.map("rows"), state.value("count", 0)
local version = 1

return {
  name = "tenant",
  version = version,
  commands = {
    fill = function()
      for i = 1, 100 do rows:set(i, { text = string.rep("x", 100) }) end
    end,
    add = function()
      count:set(count:get() + 1)
      return count:get()
    end,
  },
  queries = {
    count = function() return count:get() end,
    version = function() return version end,
  },
}
