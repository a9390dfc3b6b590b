-- queue: jobs in order. A worker takes the oldest job and confirms it when it is done. A job that
-- is not confirmed in time goes to the next worker.

---@class Job
---@field payload any
---@field worker? string who has taken it
---@field since? tidelock.Time

---@type tidelock.Map<Job>
local jobs = state.map("jobs") -- by number
local last = state.value("last", 0)

local timeout_ms = 30000

return {
  name = "queue",
  version = 1,

  commands = {
    push = function(payload)
      last:set(last:get() + 1)
      jobs:set(last:get(), { payload = payload })
      emit("pushed")
      return last:get()
    end,

    ---@return { number: integer, payload: any }?
    take = function(worker)
      if type(worker) ~= "string" then fail("bad_arguments", "a worker is a string") end
      local soonest -- milliseconds until a job goes to the next worker
      for number, job in jobs:pairs() do
        if not job.worker or job.since + timeout_ms <= ctx.time() then
          job.worker, job.since = worker, ctx.time()
          jobs:set(number, job)
          return { number = number, payload = job.payload }
        end
        soonest = math.min(soonest or timeout_ms, job.since + timeout_ms - ctx.time())
      end
      wait({ "pushed" }, soonest or timeout_ms) -- if the client has asked to
    end,

    done = function(number, worker)
      local job = jobs:get(number)
      if not job or job.worker ~= worker then fail("not_yours", "job is not with " .. worker) end
      jobs:delete(number)
    end,
  },

  queries = {
    len = function() return jobs:len() end,
  },

  invariant = function()
    for number, job in jobs:pairs() do
      assert(number <= last:get(), "job " .. number .. " was never pushed")
      assert(not job.worker == not job.since, "job " .. number .. " is with nobody, or since never")
    end
  end,
}
