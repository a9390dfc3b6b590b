-- jobs: the machine for commands that wait, and for imports.

local waiting = state.map("waiting")
local taken = state.map("taken")
local rows = state.map("rows")

local function list(map)
  local lines = {}
  for key, text in map:pairs() do lines[#lines + 1] = key .. " " .. text end
  return table.concat(lines, "\n")
end

return {
  name = "jobs",
  version = 1,

  commands = {
    add = function(job)
      waiting:set(job, true)
      emit("added", job)
    end,
    take = function(attempt)
      local job = waiting:first()
      if not job then
        wait({ "added" })
        return ""
      end
      waiting:delete(job)
      taken:set(job, string.format("%d %s", ctx.time(), attempt))
      return job
    end,
    -- A row keeps the time of each of its imports.
    row = function(id) rows:set(id, string.format("%s%d ", rows:get(id) or "", ctx.time())) end,
  },

  queries = {
    taken = function() return list(taken) end,
    rows = function() return list(rows) end,
  },
}
