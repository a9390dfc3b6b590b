-- The machine that the checks create beside the one of a released version.
local kv = state.map("kv")
return {
  name = "second", version = 1,
  commands = { put = function(key, value) kv:set(key, value) end },
  queries = { get = function(key) return kv:get(key) end },
}
