-- The machine for many keys: the put of the default machine, and a command that creates many keys.

local kv = state.map("kv")
local format = string.format

return {
  name = "scale",
  version = 1,

  commands = {
    put = function(key, value)
      kv:set(key, value)
      return "OK"
    end,

    -- fill writes the keys lo to hi - 1.
    fill = function(lo, hi, value)
      for n = lo, hi - 1 do kv:set(format("%016d", n), value) end
    end,

    -- ballast does nothing. Its argument may have any size.
    ballast = function(bytes) end,
  },

  queries = {
    get = function(key) return kv:get(key) end,
    len = function() return kv:len() end,
  },
}
