-- The machine of tenants.test.mjs: a counter for each tenant.
local counts = state.map("counts")
local function tenant() return ctx.claims().tenant end

return {
  name = "tenants", version = 1,
  commands = {
    add = function()
      local count = counts:add(tenant(), 1)
      emit(tenant(), count)
      return count
    end,
  },
  queries = {
    read = function() return tenant() .. " " .. (counts:get(tenant()) or 0) end,
    page = function(after) return { tenant = tenant(), cursor = (after or 0) + 1 } end,
  },
}
