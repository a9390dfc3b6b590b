local m, routes = state.map("m"), {}

routes["POST /t/{tenant}"] = { webhook = "t", run = function() end } -- want shared-ids
routes["POST /a"] = { webhook = "a", run = function() m:set(1, 1) end }
routes["POST /b"] = { webhook = "a", run = function() end } -- want shared-webhook

return { name = "routes", version = 1, routes = routes }
