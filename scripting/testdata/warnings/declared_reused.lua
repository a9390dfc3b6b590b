---@class Account
---@field balance integer

---@type tidelock.Map<Account>
local accounts = state.map("accounts")

return { name = "reused", version = 1, commands = {
  after = function(id)
    local a = accounts:get(id)
    accounts:set(id, a)
    a = { done = true } -- it is not stored
    return a
  end,
  before = function(id)
    local a = accounts:get(id)
    if not a then a = { balanse = 0 } end -- want undeclared-field
    accounts:set(id, a)
  end,
} }
