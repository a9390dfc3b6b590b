-- tidelock: check types
local m, commands = state.map("m", { indexes = { by = { "a", "b", "c" } } }), {}

function commands.put(key) m:set(key, { a = 1, b = 2, c = 3 }) end

function commands.untyped(last)
  return m:remove { to = last } -- want optional-bound
end

---@param first? integer
---@param last integer
function commands.optional(first, last)
  m:remove { to = last }
  return m:remove { from = first, to = last } -- want optional-bound
end

---@param a any
function commands.prefix(a)
  local rows = { by = "by", prefix = { 1, a } } -- want optional-bound
  return m:count { by = "by", prefix = { a } }, m:remove(rows), a
end

-- An empty prefix and one with a hole are script errors.
function commands.empty(a) m:remove { by = "by", prefix = { a } } end
function commands.hole(b) m:remove { by = "by", prefix = { 1, b, 3 } } end

function commands.tail(a, b, c)
  m:remove { by = "by", prefix = {
    a,
    b, -- want optional-bound
    c, -- want optional-bound
  } }
end

function commands.copied(last, range)
  local to, copy = last, range
  local from = copy.first
  m:remove { to = to } -- want optional-bound
  m:remove { from = from } -- want optional-bound
end

function commands.copy_tested(a, b, c, d)
  local w, x, y, z = a, b, c, { to = d }
  if not (w and b and z.to) then fail("bad_arguments") end
  y = 0
  m:remove { from = w, to = a }
  m:remove { from = x, to = y }
  m:remove { to = z.to }
end

function commands.field(range)
  if not range.first then fail("bad_arguments") end
  return m:remove { from = range.first, to = range.last } -- want optional-bound
end

---@param range { first: integer, last?: integer }
function commands.typed_field(range)
  m:remove { from = range.first }
  return m:remove { to = range.last } -- want optional-bound
end

function commands.tested(last) if last then m:remove { to = last } end end
function commands.refused(last) m:remove { to = last or fail("bad_arguments") } end
function commands.computed(last) m:remove { from = last - 10, to = last } end
function commands.reads(last) return m:count { to = last } end

function commands.defaulted(last)
  last = last or 0
  m:remove { to = last }
end

local function need(range) assert(range.last) end
function commands.passed(range)
  need(range)
  m:remove { to = range.last }
end

commands.required = strict(function(last) m:remove { to = last } end)

local function expire(last) m:remove { to = last } end
function commands.later() timer.at(ctx.time(), "expire", 5) end

return { name = "bounds", version = 1, commands = commands, internal = { expire = expire } }
