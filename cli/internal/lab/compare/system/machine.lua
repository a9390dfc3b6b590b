-- compare: a map from keys to values, and a bank for requests with logic.

local kv = state.map("kv")
local balances = state.map("balances")

local OPENING = 1000000 -- the balance of an account without transfers

return {
  name = "compare",
  version = 1,

  commands = {
    put = function(key, value)
      if value == nil then fail("bad_arguments", "put needs a key and a value") end
      kv:set(key, value)
      return "OK"
    end,

    put_all = function(items)
      kv:set_all(items)
      return "OK"
    end,

    transfer = function(from, to, amount)
      local have = balances:get(from) or OPENING
      if have < amount then fail("no_funds", "the balance is too low") end
      balances:set(from, have - amount)
      balances:set(to, (balances:get(to) or OPENING) + amount)
      emit("transfer", { from = from, to = to, amount = amount })
      return "OK"
    end,
  },

  queries = {
    get = function(key) return kv:get(key) end,

    total = function(accounts)
      local sum = 0
      for _, account in ipairs(accounts) do
        sum = sum + (balances:get(account) or OPENING)
      end
      return sum
    end,
  },
}
