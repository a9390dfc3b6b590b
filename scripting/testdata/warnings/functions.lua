local decimal, random, m = library("decimal", 1), state.random(), state.map("m")
local commands, internal = {}, {}

---@param n integer
function commands.annotated(n) m:set(1, n) end

---@param n? integer how many (default 10)
function commands.shown(n) return m:range { limit = n } end -- want unapplied-default

---@param n? integer how many (default 10)
function commands.applied(n) return m:range { limit = n or 10 } end

function commands.compare(a, b)
  local sum = decimal.add(a, b)
  if sum > "10" then return end -- want decimal-compared
  return sum == "0" or decimal.cmp(sum, "10") > 0
end

function commands.lottery()
  local n = random:integer(1, 100)
  if n > 1 then fail("lost", "no luck") end -- want retried-draw
end

function commands.code(name)
  local n = random:integer(1, 100)
  if m:has(n) then fail("taken", "try again") end
  if name == "" then fail("empty", "no name") end
end

function commands.take()
  pcall(function() wait({ "t" }) end) -- want wait-returns
  wait({ "t" })
end

function internal.late() wait({ "t" }) end -- want wait-returns

function internal.ends()
  if m:has(1) then fail("no_funds", "too little") end -- want series-ends
  timer.at(ctx.time() + 1, "ends")
end

function internal.goes_on()
  if m:has(2) then fail("limit", "is held") end
  timer.at(ctx.time() + 1, "goes_on")
  if m:has(1) then fail("no_funds", "too little") end
end

function internal.attempt(n)
  if n > 5 then fail("gave_up", "five attempts") end
  timer.at(ctx.time() + 1, "attempt", n + 1)
end

function internal.other()
  if m:has(1) then fail("no_funds", "too little") end
  timer.at(ctx.time() + 1, "ends")
end

return { name = "functions", version = 1, commands = commands, internal = internal, schedules = {
  goes_on = { "0 9 1-7 * 1" }, -- want day-or-weekday
  other = { "0 9 * * 1" },
} }
