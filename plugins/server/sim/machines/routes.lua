-- Counts the deliveries of a webhook. Three consecutive versions have different routes.
local version = 1
local count, routes = state.value("count", 0), {}

local function deliver(request)
  count:set(count:get() + 1)
  local mode = request.params.mode
  if mode == "fail" then fail("later", "try again") end
  if mode == "crash" then error("crash") end
  return { status = mode == "invalid" and 0 or 200, body = tostring(count:get()) }
end

routes["POST /hooks/{mode}"] = { webhook = version % 3 == 0 and "new" or "old", run = deliver }
routes["GET /count"] = function() return { body = tostring(count:get()) } end
if version % 3 == 2 then routes["POST /hooks/other"] = function() end end

return { name = "routes", version = version, routes = routes }
