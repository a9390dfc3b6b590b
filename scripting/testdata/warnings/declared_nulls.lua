-- tidelock: check types

---@class User
---@field name string
---@field admin? boolean
---@field timer? string

---@type tidelock.Map<User>
local users = state.map("users")
local commands = {}

local function is_admin(user) return user.admin and true end -- want true-null

---@param user { admin?: boolean, name: string, nick?: string, bio?: string, age?: integer }
---@param force? boolean is nil if a client sends null
commands.add = json.with_nulls(function(user, force)
  if is_admin(user) or force then print(user.name or "") end
  local nick = user.nick
  print(nick or "none") -- want true-null
  if user.bio and user.bio ~= json.null then print(user.age == 1) end
  users:set(1, { name = user.name, admin = user.admin, timer = timer.at(0, "plain") })
end)

commands.stored = json.with_nulls(function(id)
  local user = users:get(id)
  if not user or user.timer then return end
  assert(user.admin) -- want true-null
end)

---@param user { admin?: boolean, inner: { on?: boolean } }
commands.deep = json.with_nulls(function(user)
  if user.admin then print(1) end
  if user.inner.on then print(2) end -- want true-null
end, { depth = 2 })

---@param user { admin?: boolean }
function commands.plain(user) return not user.admin and not users:get(1).admin end

return { name = "nulls", version = 1, commands = commands }
