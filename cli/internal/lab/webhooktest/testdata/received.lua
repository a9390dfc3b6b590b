-- Appends the body of each delivery to a text.
local received = state.map("received")
local function all() return received:get("all") or "" end

return {
  name = "received", version = 1,
  queries = { all = all },
  routes = {
    ["POST /hook"] = { webhook = "sender", run = function(request)
      received:set("all", all() .. request.body)
    end },
  },
}
