-- queue: every job ends done or dead, and only the worker with its lease ends it.

-- take asks again after an answer without a job, as a worker does.
local function take(t) return t.call("take") or t.call("take") end

return {
  tests = {
    ["jobs are taken by priority, then in order, each by one worker"] = function(t)
      t.call("push", "first")
      t.call("push", { pages = 3 })
      t.call("push", "urgent", 5)
      t.call("push", "idle", -1)
      for _, want in ipairs { "urgent", "first", { pages = 3 }, "idle" } do t.equal(take(t).payload, want) end
      t.equal(take(t), nil)
      t.equal(t.query("counts"), { waiting = 0, leased = 4, paused = 0, dead = 0 })
    end,

    ["a job that is done is gone"] = function(t)
      t.call("push", "mail")
      local job = take(t)
      t.fails("not_yours", "done", job.id, job.token + 1)
      t.call("done", job.id, job.token)
      t.fails("not_yours", "done", job.id, job.token)
      t.equal(t.query("counts"), { waiting = 0, leased = 0, paused = 0, dead = 0 })
    end,

    ["heartbeats keep a job, and a silent worker loses it"] = function(t)
      t.call("push", "mail")
      local job = take(t)
      for _ = 1, 3 do
        t.advance(29999)
        t.equal(take(t), nil)
        t.call("heartbeat", job.id, job.token)
      end
      t.restore()
      t.advance(30000)
      t.fails("not_yours", "heartbeat", job.id, job.token)
      t.equal(take(t), nil)
      t.advance(1000)
      local again = take(t)
      t.equal(again.attempt, 2)
      t.check(again.token > job.token)
      t.fails("not_yours", "done", job.id, job.token)
    end,

    ["an outage takes no job from a live worker"] = function(t)
      t.call("push", "live")
      t.call("push", "gone")
      local live = take(t)
      take(t)
      t.outage(60000)
      t.advance(29999)
      t.equal(take(t), nil)
      t.call("heartbeat", live.id, live.token)
      t.advance(1)
      t.equal(take(t), nil)
      t.advance(1000)
      t.equal(take(t).payload, "gone")
      t.call("done", live.id, live.token)
    end,

    ["a long error is cut between letters"] = function(t)
      t.call("push", "poison")
      for _ = 1, 5 do
        local job = take(t)
        t.call("failed", job.id, job.token, "x" .. ("é"):rep(600))
        t.advance(60000)
      end
      t.equal(t.query("dead").rows[1][2].error, "x" .. ("é"):rep(499))
    end,

    ["a job that keeps failing pauses longer each time, and is then dead"] = function(t)
      local id = t.call("push", "poison")
      for attempt = 1, 5 do
        local job = take(t)
        t.equal(job.attempt, attempt)
        t.call("failed", job.id, job.token, "no luck")
        t.advance(1000 * 2 ^ (attempt - 1) - 1)
        t.equal(take(t), nil)
        t.advance(1)
      end
      t.equal(take(t), nil)
      t.equal(t.query("dead").rows, { { id, { payload = "poison", priority = 0, attempts = 5, error = "no luck" } } })
      t.call("revive", id)
      t.equal(take(t).attempt, 1)
      t.fails("not_dead", "bury", id)
    end,
  },

  workload = function(random, _, recent)
    local job = recent.take and #recent.take > 0 and random(recent.take).result or { id = 1, token = 1 }
    return random {
      { "push", random(1000), random(3) }, { "take", random(60000) }, { "take" },
      { "heartbeat", job.id, job.token }, { "done", job.id, job.token }, { "failed", job.id, job.token, "why" },
      { random { "revive", "bury" }, job.id },
    }
  end,
}
