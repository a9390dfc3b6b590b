-- queue: jobs by priority, and then in order. A worker holds a job under a lease, which it renews. A
-- job whose worker fails or falls silent is retried after a pause, and at last set aside as dead.
-- docs/clients/queue.md is the manual.

---@class Job
---@field payload any
---@field priority integer
---@field attempts integer
---@field turn? integer while it waits for a worker: minus its priority
---@field due? tidelock.Time otherwise: when its pause ends, or its lease at the earliest
---@field token? integer while a worker has it
---@field error? string of its last attempt

---@class Lease
---@field token integer
---@field ms integer

---@class Attempt
---@field id integer
---@field token integer
---@field attempt integer
---@field payload any

---@type tidelock.Map<Job>
local jobs = state.map("jobs", { indexes = { turn = { "turn" }, due = { "due" } } })
---@type tidelock.Map<Job>
local dead = state.map("dead")
---@type tidelock.Map<Lease>
local leases = state.map("leases", { leases = true }) -- by the id of the job; an outage ends none
local ids, tokens = state.value("ids"), state.value("tokens")

local LEASE_MS, ATTEMPTS, FIRST_PAUSE_MS = 30000, 5, 1000 -- each further pause is twice as long
local MOST_CHECKED = 100 -- due jobs that one take looks at

local function enqueue(id, job)
  job.turn, job.due = -job.priority, nil
  jobs:set(id, job)
  emit("jobs")
end

-- end_attempt pauses a job that was not done, or sets it aside.
local function end_attempt(id, job, why)
  leases:delete(id)
  job.token, job.error, job.due = nil, why, nil
  if job.attempts >= ATTEMPTS then
    jobs:delete(id)
    dead:set(id, job)
    return emit("dead", id)
  end
  job.due = ctx.time() + FIRST_PAUSE_MS * 2 ^ (job.attempts - 1)
  jobs:set(id, job)
  emit("jobs") -- so that blocked workers learn of that time
end

-- check_due moves on the jobs whose time has come, and reports whether there were any.
local function check_due()
  local rows = jobs:range { by = "due", to = ctx.time(), limit = MOST_CHECKED }
  for _, row in ipairs(rows) do
    local id, job = row[1], row[2]
    if not job.token then
      enqueue(id, job)
    elseif leases:has(id) then -- it was renewed
      job.due = leases:expires(id)
      jobs:set(id, job)
    else
      end_attempt(id, job, "the lease has ended")
    end
  end
  return #rows > 0
end

---@param lease_ms integer
---@return Attempt?, boolean?
local function take(lease_ms)
  local has_changed = check_due()
  local id, job = jobs:first { by = "turn" }
  if not id then return nil, has_changed end
  job.turn, job.due = nil, ctx.time() + lease_ms
  job.attempts, job.token = job.attempts + 1, tokens:next_token()
  jobs:set(id, job)
  leases:set(id, { token = job.token, ms = lease_ms })
  leases:expire(id, job.due)
  return { id = id, token = job.token, attempt = job.attempts, payload = job.payload }
end

local function held(id, token)
  local lease = leases:get(id)
  if not lease or lease.token ~= token then fail("not_yours", "this lease on job " .. id .. " has ended") end
  return lease
end

return {
  name = "queue",
  version = 1,

  commands = {
    --- Adds a job, and returns its id.
    ---@param payload any
    ---@param priority? integer higher ones are taken first; default 0
    ---@return integer
    push = function(payload, priority)
      if payload == nil then fail("bad_arguments", "a job needs a payload") end
      local id = ids:next_token() -- a counter would repeat ids after a restore
      enqueue(id, { payload = payload, priority = priority or 0, attempts = 0 })
      return id
    end,

    --- Leases the next job. Without one, it waits if the client has asked to, and may return nil.
    ---@param lease_ms? integer default 30000
    ---@return Attempt?
    take = function(lease_ms)
      lease_ms = lease_ms or LEASE_MS
      if lease_ms < 1 or lease_ms > 86400000 then fail("bad_lease", "a lease lasts from 1 ms to a day") end
      local taken, has_changed = state.exempt(take, lease_ms) -- also when the machine is full
      if taken or has_changed then return taken end -- wait would undo the change
      local _, next = jobs:first { by = "due" }
      wait({ "jobs" }, next and next.due - ctx.time())
    end,

    --- Renews a lease, or fails with not_yours.
    ---@param id integer
    ---@param token integer
    heartbeat = function(id, token) leases:expire(id, ctx.time() + held(id, token).ms) end,

    --- Ends a job, or fails with not_yours.
    ---@param id integer
    ---@param token integer
    done = function(id, token)
      held(id, token)
      leases:delete(id)
      jobs:delete(id)
    end,

    --- Ends an attempt that has failed, or fails with not_yours.
    ---@param id integer
    ---@param token integer
    ---@param why string
    failed = function(id, token, why)
      held(id, token)
      if #why > 1000 then why = why:sub(1, 1000):gsub("[\194-\244][\128-\191]*$", "") end -- whole letters
      state.exempt(end_attempt, id, jobs:get(id), why)
    end,

    --- Gives a dead job all its attempts again.
    ---@param id integer
    revive = function(id)
      local job = dead:get(id) or fail("not_dead", "job " .. id .. " is not dead")
      dead:delete(id)
      job.attempts = 0
      enqueue(id, job)
    end,

    --- Deletes a dead job.
    ---@param id integer
    bury = function(id)
      if not dead:has(id) then fail("not_dead", "job " .. id .. " is not dead") end
      dead:delete(id)
    end,
  },

  queries = {
    --- Counts the jobs. A job is paused from the end of an attempt until a worker next asks after its pause.
    ---@return { waiting: integer, leased: integer, paused: integer, dead: integer }
    counts = function()
      local waiting, leased = jobs:len { by = "turn" }, leases:len()
      return { waiting = waiting, leased = leased, paused = jobs:len() - waiting - leased, dead = dead:len() }
    end,

    --- Returns a page of the dead jobs.
    ---@param after? string the cursor of the page before
    ---@return tidelock.Page<integer,Job>
    dead = function(after)
      local rows, cursor = dead:page { after = after, limit = 100 }
      return { rows = rows, cursor = cursor }
    end,
  },

  invariant = function()
    for id, job in jobs:pairs() do
      assert(not job.turn ~= not job.due, "job " .. id .. " must either wait or be due at some time")
      assert(not dead:has(id), "job " .. id .. " is also dead")
    end
    for id, lease in leases:pairs() do
      assert(jobs:get(id).token == lease.token, "job " .. id .. " has the lease of another worker")
    end
  end,
}
