-- Orders with indexes and lines, and notes with markup.
local orders = state.map("orders", { indexes = { status = { "status", "total" } } })
local lines = state.map("lines", { of = orders })
local notes = state.map("notes", { expires = true })
local markup = '<img src=x onerror="document.title=1"><b>'

local STATUS = { "paid", "open", "paid", "failed", "paid" }
local CUSTOMER = { "Ann Berg", "Bo Lind", "Cy Ortiz", "Di Novak", "Ed Sato", "Flo Weiß", "Gus Roy" }
local REASON = { "card declined", "out of stock", "timeout" }

return {
  name = "orders", version = 1,
  commands = {
    fill = function(first, last)
      for id = first, last do
        local status = STATUS[id % 5 + 1]
        orders:set(id, {
          status = status, total = id * 7919 % 100000, customer = CUSTOMER[id % 7 + 1],
          reason = status == "failed" and REASON[id % 3 + 1] or nil,
        })
      end
    end,
    annotate = function()
      lines:of(42):set_all { tea = { count = 2 }, milk = { count = 1 } }
      notes:set(markup, { [markup] = markup, ["__proto__"] = "x", ["@type"] = { markup } })
      notes:set_all { [7] = 7, ["7"] = "7", ["7&x=#"] = string.rep("long ", 100) .. "end", ["\255"] = true }
      notes:expire(7, 4102444800000)
    end,
  },
}
