local users = state.map("users")

local function signed_in(f)
  return function(...) return ctx.user() and f(...) end
end

local function patch(id, changes) users:set(id, changes) end
local merge = json.with_nulls(function(id, changes) patch(id, changes) end) -- want unused-nulls

return { name = "nulls", version = 1,
  commands = {
    direct = json.with_nulls(patch),
    outer = json.with_nulls(signed_in(patch)),
    inner = signed_in(json.with_nulls(function(id, v) merge(id, v) end)), -- want unused-nulls
  },
  queries = { get = json.with_nulls(function(id) return users:get(id) end) },
  internal = { later = json.with_nulls(function(id, v) patch(id, v) end) },
  migrations = { { name = "m", rollback = false,
    convert = { users = json.with_nulls(function(_, row) return row end) } } },
  routes = { ["PUT /users"] = json.with_nulls(function(r) patch(1, json.decode(r.body)) end) },
}
