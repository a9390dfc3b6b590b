-- Counts how often the request with each mark was applied. A push changes only the version.
local VERSION = 1
local marks, gates = state.map("marks"), state.map("gates")

local function apply(request)
  local body = json.decode(request.body)
  marks:add(body.mark, 1)
  if body.gate and not gates:has(body.gate) then
    if body.gate:byte(-1) % 2 == 0 then fail("closed", "the gate is closed") end
    return { status = 422 }
  end
  if body.opens then gates:set(body.opens, true) end
  return { body = "applied" }
end

local routes = {
  ["POST /plain"] = apply,
  ["GET /marks/{mark}"] = function(request) return { body = tostring(marks:get(request.params.mark) or 0) } end,
  ["GET /marks"] = function()
    local lines = {}
    for mark, n in marks:pairs() do lines[#lines + 1] = mark .. " " .. n .. "\n" end
    return { body = table.concat(lines) }
  end,
  -- A node that has missed a push takes this route for an open one.
  ["POST /changing"] = VERSION % 2 == 0 and { webhook = "standard", run = apply } or function() end,
}
for _, name in ipairs { "standard", "stripe", "body" } do
  routes["POST /hooks/" .. name] = { webhook = name, run = apply }
end

return { name = "deliveries", version = VERSION, commands = {}, routes = routes }
