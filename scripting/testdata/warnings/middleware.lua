-- A script may change its request, and compute methods, so none of this is wrong.
local computed = setmetatable({}, { __index = function() return print end })
local steps = {
  function(request) request.user = request.headers["x-user"] end,
  function(request) request.body = json.decode(request.body) end,
}

return { name = "middleware", version = 1, routes = {
  ["POST /a"] = { headers = { "x-user" }, run = function(request)
    for _, step in ipairs(steps) do step(request) end
    computed:gte()
    json.decode("1"):lowre()
    local query = request.query
    query = { page = query:match("page=(%d+)") }
    return { body = { request.user, request.body.name, query.page } }
  end },
} }
