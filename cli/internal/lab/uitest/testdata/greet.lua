-- The next version of the machine kv, with other functions and a second collection.

local kv = state.map("kv", { expires = true, changes = true })
local greeted = state.map("greeted")

return {
  name = "kv",
  version = 6,

  commands = {
    --- Greets somebody.
    ---@param who string
    ---@param count integer
    greet = function(who, count)
      greeted:set(who, count)
      timer.at(ctx.time() + 6 * 3600 * 1000, "greet", who, 0)
      emit("greeted", who)
      return string.rep("hello ", count) .. who
    end,
  },

  queries = {
    get = function(key) return kv:get(key) end,
    echo = function(first, ...) return { first, ... } end,
  },
}
