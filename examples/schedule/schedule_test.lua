local HOUR = 3600000

return {
  tests = {
    ["the next time after the first minute of 2026"] = function(t)
      for schedule, want in pairs {
        ["*/15 * * * *"] = 1767226500000, -- Thu 2026-01-01 00:15
        ["30 4 * * 1-5"] = 1767241800000, -- Thu 2026-01-01 04:30
        ["0 0 * * 7"] = 1767484800000, -- Sun 2026-01-04 00:00
        ["0 0 1 * *"] = 1769904000000, -- Sun 2026-02-01 00:00
        ["0 12 29 2 *"] = 1835438400000, -- Tue 2028-02-29 12:00
        ["0 0 13 * 5"] = 1767312000000, -- Fri 2026-01-02 00:00
        ["5,59 23 31 12 *"] = 1798758300000, -- Thu 2026-12-31 23:05
      } do
        t.equal(t.query("next", schedule, t.time()), want, schedule)
      end
    end,

    ["a wrong schedule is refused"] = function(t)
      for _, schedule in ipairs { "* * * *", "60 * * * *", "*/0 * * * *", "1, * * * *", "a * * * *", "0 0 30 2 *" } do
        t.fails("bad_arguments", "add", "job", schedule)
      end
    end,

    ["a job runs until it is removed, and only timers run it"] = function(t)
      t.call("add", "report", "0 * * * *")
      t.advance(3 * HOUR)
      t.call("remove", "report")
      t.advance(3 * HOUR)
      t.equal(#t.events("ran"), 3)
      t.equal(pcall(t.call, "work", "report"), false)
    end,

    ["failed work is held and retried until its job is removed"] = function(t)
      t.call("add", "broken", "0 * * * *")
      t.advance(HOUR + 10000)
      t.call("remove", "broken")
      t.advance(3 * HOUR)
      t.equal(#t.events("@timer"), 2)
      t.equal(t.events("@timer")[2][2].held, true)
    end,

    ["the report comes at nine on working days"] = function(t)
      t.call("add", "backup", "30 4 * * *", "Europe/Berlin")
      t.advance(5 * 24 * HOUR)
      local reports = t.events("report")
      t.equal(#reports, 3)
      t.equal(reports[3][2], { at = "2026-01-05T09:00:00.000+01:00", runs = 3 })
    end,
  },

  workload = function(random)
    local name = random { "a", "b", "broken" }
    if random(4) == 1 then return { "remove", name } end
    return { "add", name, random { "0 * * * *", "30 4 * * 1-5", "*/20 9 1 * *" } }
  end,
}
