-- schedule: jobs that run at the times of a cron expression. Clients watch the topic "ran".
-- tidelock: check types

local cron = require "cron"
local jobs = state.map("jobs")

local function plan(name, job)
  job.at = cron.next(job.schedule, ctx.time())
  job.timer = timer.at(job.at, "tick", name)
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
    add = function(name, schedule)
      remove(name)
      return plan(name, { schedule = schedule })
    end,

    --- Removes a job, and returns whether there was one.
    ---@param name string
    remove = function(name) return remove(name) end,
  },

  internal = {
    -- The work has a timer of its own, so its failure cannot end the series. Times that pass while
    -- the cluster is down give one run.
    tick = function(name)
      timer.at(ctx.time(), "work", name)
      plan(name, jobs:get(name))
    end,

    work = function(name)
      if name == "broken" then fail("broken", "this job shows a failure") end
      emit("ran", name)
    end,
  },

  queries = {
    --- Returns the first time of an expression after a time, in milliseconds.
    ---@param schedule string
    ---@param ms integer
    next = function(schedule, ms) return cron.next(schedule, ms) end,
  },

  invariant = function()
    for name, job in jobs:pairs() do assert(job.timer, name) end
  end,
}
