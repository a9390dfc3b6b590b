-- The next version of the machine kv, with other functions and a second collection.

local kv = state.map("kv")
local greeted = state.map("greeted")

return {
  name = "kv",
  version = 3,

  commands = {
    --- Greets somebody.
    ---@param who string
    ---@param count integer
    greet = function(who, count)
      greeted:set(who, count)
      emit("greeted", who)
      return string.rep("hello ", count) .. who
    end,
  },

  queries = {
    get = function(key) return kv:get(key) end,
    echo = function(first, ...) return { first, ... } end,
  },
}
