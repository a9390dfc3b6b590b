-- invoice: invoices that are billed, paid in parts and closed. The machine has two files: --script
-- invoice.lua also loads money.lua, and the log has both.

local money = require "money"

local open = state.map("open") -- from number to the cents that are due
local paid = state.value("paid", 0)

return {
  name = "invoice",
  version = 1,

  commands = {
    bill = function(number, amount)
      if open:has(number) then fail("exists", "invoice " .. number .. " is open") end
      local cents = money.cents(amount)
      if cents == 0 then fail("bad_amount", "there is nothing to pay") end
      open:set(number, cents)
    end,

    pay = function(number, amount)
      local due, cents = open:get(number), money.cents(amount)
      if not due then fail("not_found", "no open invoice " .. number) end
      if cents > due then fail("too_much", "only " .. money.text(due) .. " is due") end
      local sum = paid:get() + cents
      if sum >= 2^53 then fail("too_much", "the sum of all payments would not be exact") end
      paid:set(sum)
      if cents < due then open:set(number, due - cents) else open:delete(number) end
      return money.text(due - cents)
    end,
  },

  queries = {
    due = function(number) return open:has(number) and money.text(open:get(number)) or nil end,
    paid = function() return money.text(paid:get()) end,
  },

  invariant = function()
    for number, cents in open:pairs() do assert(cents > 0, number) end
  end,
}
