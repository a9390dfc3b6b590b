-- The machine that the tests of both packages call.
local counts = state.map("counts", { changes = true })
local jobs = state.map("jobs")

local function add(name, amount)
  local count = counts:add(name, amount or 1)
  emit(name, count)
  return count
end

return {
  name = "app", version = 1,
  commands = {
    add = add,
    refuse = function(code) fail(code, "as asked") end,
    echo = function(value) return value end,
    announce = function(topic, count, bytes)
      for i = 1, count do emit(topic, { number = i, text = string.rep("x", bytes) }) end
    end,
    offer = function(queue, job)
      jobs:set(queue, job)
      emit(queue, job)
    end,
    take = function(queue)
      local job = jobs:get(queue)
      if not job then return wait({ queue }) end
      jobs:delete(queue)
      return job
    end,
  },
  queries = {
    count = function(name) return counts:get(name) or 0 end,
    below = function(name, limit)
      if (counts:get(name) or 0) >= limit then fail("too_high", "as asked") end
      return true
    end,
    list = function(from, to, after)
      local rows, cursor = counts:page { from = from, to = to, after = after, limit = 2 }
      return { rows = rows, cursor = cursor }
    end,
    -- What the script sees of a value.
    describe = function(value)
      if type(value) ~= "table" then
        return type(value) .. " " .. (type(value) == "string" and #value or tostring(value))
      end
      local keys = {}
      for key in pairs(value) do keys[#keys + 1] = type(key) .. " " .. key end
      table.sort(keys)
      return table.concat(keys, ", ")
    end,
    user = function() return ctx.user() end,
  },
}
