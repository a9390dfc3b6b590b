---@class User
---@field address string
---@field role "admin"|"member"

---@type tidelock.Map<User>
local users = state.map("users")

local function renamed(user)
  user.address, user.adress = user.address or user.adress, nil
  if user.role == "user" then user.role = "member" end
  return user
end

return { name = "versions", version = 2,
  commands = { f = function(id) return users:get(id).adress end }, -- want undeclared-field
  internal = { go_on = function() print(users:get(1).legacy) end },
  migrations = {
    { name = "earlier", rollback = false, -- its rows need not have the declared type
      convert = { users = function(user) user.rank = 1 return user end },
      migrate = function() users:set(1, { adress = "" }) end },
    { name = "last",
      convert = { users = function(user)
        user.level = user.rank -- want undeclared-field
        user.role = user.role or "guest" -- want undeclared-value
        return renamed(user)
      end },
      revert = { users = function(user) user.adress = user.address return user end },
      migrate = function()
        for id, user in users:pairs() do
          user.mail, user.phone = user.email, nil -- want undeclared-field
          users:set(id, user)
        end
        timer.at(0, "go_on")
      end,
      rollback = function() users:set(1, { adress = "", role = "user" }) end },
  },
}
