-- tidelock: check types
local m, commands, queries = state.map("m", { indexes = { by = { "a", "b", "c" } } }), {}, {}

function commands.untyped(last) return m:remove { to = last } end

---@param last any
function commands.any(last) return m:remove { to = last } end

---@param first? integer
---@param last integer
function commands.optional(first, last)
  m:remove { to = last }
  return m:remove { from = first, to = last } -- want optional-nil
end

---@param row? table
function commands.put(row) m:set(1, row) end -- want optional-nil

---@param b? string
---@param from? string
function queries.prefix(b, from)
  m:count { from = from }
  return m:count { by = "by", prefix = { 1, b } } -- want optional-nil
end

---@param last? integer
function commands.copied(last)
  local to = last
  m:remove { to = to } -- want optional-nil
end

---@param range { first: integer, last?: integer }
function commands.field(range)
  m:remove { from = range.first }
  return m:remove { to = range.last } -- want optional-nil
end

---@param last? integer
function commands.tested(last) if last then m:remove { to = last } end end

---@param last? integer
function commands.refused(last) m:remove { to = last or fail("bad_arguments") } end

---@param last? integer
function commands.defaulted(last)
  last = last or 0
  m:remove { to = last }
end

return { name = "bounds", version = 1, commands = commands, queries = queries }
