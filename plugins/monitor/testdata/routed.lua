local values = state.map("values")

return {
  name = "routed", version = 1,
  limits = { steps = 5000000 },
  commands = { put = function(key, value) values:set(key, value) end },
  routes = {
    ["GET /keys/{key}"] = function(request) return { body = values:get(request.params.key) } end,
  },
}
