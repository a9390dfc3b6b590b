return {
  tests = {
    ["a leader that renews its lease stays"] = function(t)
      for _ = 1, 3 do
        t.call("campaign", "db", "a")
        t.equal(t.call("campaign", "db", "b").leader, "a")
        t.advance(9999)
      end
      t.equal(#t.events("leader"), 1)
    end,

    ["the next candidate with a lease takes over"] = function(t)
      t.call("campaign", "db", "a", 2000)
      t.call("campaign", "db", "b", 1000)
      t.call("campaign", "db", "c", 3000)
      t.restore()
      t.advance(2000)
      t.equal(t.events("leader")[2][2].leader, "c")
    end,

    ["an epoch is never used again"] = function(t)
      local first = t.call("campaign", "db", "a").epoch
      t.call("resign", "db", "a")
      t.equal(t.query("leader", "db"), { epoch = first + 1 })
      t.fails("bad_lease", "campaign", "db", "a", 0)
      t.equal(t.call("campaign", "db", "a").epoch, first + 2)
    end,

    ["an outage of the cluster changes no leader"] = function(t)
      local before = t.call("campaign", "db", "a")
      t.call("campaign", "db", "b", 600000)
      t.outage(60000)
      t.advance(9999)
      t.equal(t.query("leader", "db"), before)
      t.advance(1)
      t.equal(t.query("leader", "db").leader, "b")
    end,
  },

  workload = function(random)
    local name, instance = random { "db", "cron" }, random { "a", "b", "c" }
    if random(5) == 1 then return { "resign", name, instance } end
    return { "campaign", name, instance, random(20) == 1 and 0 or random(5000) }
  end,
}
