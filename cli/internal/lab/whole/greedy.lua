-- The machine of the seeds with a greedy user.
local counts = state.map("counts")

local function blob(size) return string.rep("x", size) end
local function spin(n) for _ = 1, n do end end

return {
  name = "counts", version = 1,
  commands = {
    count = function(name)
      local n = (counts:get(name) or 0) + 1
      counts:set(name, n)
      emit("counted", n)
      return n
    end,
    blob = blob,
    churn = spin,
    block = function() return wait({ "never" }, 60000) end,
  },
  routes = {
    ["POST /note"] = function() end,
    ["GET /large"] = function() return { body = blob(300000) } end,
  },
  queries = {
    counted = function(name) return counts:get(name) or 0 end,
    large = blob,
    spin = spin,
  },
}
