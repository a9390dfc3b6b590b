-- schedule: jobs that run at the times of a cron expression. Clients watch the topic "ran".

---@class Job
---@field schedule string
---@field zone? string
---@field at tidelock.Time its next run
---@field timer string

local time = library("time", 2)
---@type tidelock.Map<Job>, tidelock.Value<integer>
local jobs, runs = state.map("jobs"), state.value("runs", 0)

local function plan(name, job)
  job.at = time.next(job.schedule, ctx.time(), job.zone)
  job.timer = timer.at(job.at, "work", name)
  jobs:set(name, job)
  return job.at
end

local function remove(name)
  local job = jobs:get(name)
  if job then timer.cancel(job.timer) end
  jobs:delete(name)
  return job ~= nil
end

return {
  name = "schedule",
  version = 1,

  commands = {
    --- Adds or replaces a job, and returns its first time.
    ---@param name string
    ---@param schedule string five fields, such as "30 4 * * 1-5"
    ---@param zone? string such as "Europe/Berlin" (default UTC)
    add = function(name, schedule, zone)
      remove(name)
      return plan(name, { schedule = schedule, zone = zone })
    end,

    --- Removes a job, and returns whether there was one.
    ---@param name string
    remove = function(name) return remove(name) end,
  },

  internal = {
    -- The next timer is set first. A failure then holds this one, so the series goes on after a retry
    -- has succeeded. Times that pass meanwhile give no further run.
    work = function(name)
      plan(name, jobs:get(name))
      if name == "broken" then fail("broken", "this job shows a failure") end
      runs:set(runs:get() + 1)
      emit("ran", name)
    end,

    report = function(due)
      emit("report", { at = time.format(due, "Europe/Berlin"), runs = runs:get() })
      runs:set(0)
    end,
  },

  -- Times that the script fixes need no code.
  schedules = { report = { "0 9 * * 1-5", zone = "Europe/Berlin" } },

  queries = {
    --- Returns the first time of an expression after a time, in milliseconds.
    ---@param schedule string
    ---@param ms integer
    ---@param zone? string
    next = function(schedule, ms, zone) return time.next(schedule, ms, zone) end,
  },

  invariant = function()
    for name, job in jobs:pairs() do assert(job.timer, name) end
  end,
}
