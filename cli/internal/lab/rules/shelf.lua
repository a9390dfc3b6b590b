-- shelf: keys and values for the checker of room. Nothing but its effect shows which command
-- deletes.

local items = state.map("items")
local discarded = state.value("discarded", 0)

return {
  name = "shelf",
  version = 1,

  commands = {
    stow = function(key, value, times) items:set(key, string.rep(value, times or 1)) end,
    shift = function(key, value) if value then items:set(key, value) else items:delete(key) end end,
    scrap = function(key)
      items:delete(key)
      discarded:set(discarded:get() + 1)
    end,
  },

  queries = {
    get = function(key) return items:get(key) end,
  },
}
