-- application: indexes, conversions and calls to an outside service. Each version has other indexes
-- than its neighbours, and another form of the rows. model_application.go is its model.

local version = 1

local indexes = {
  { group = { "g", "n" } },
  { group = { "n", "g" } },
  { group = { "g" }, ref = { "u", unique = true } },
}

-- From version 8 of the language on, two versions in three index the list tags, which has g and n.
local has_tags = state.random ~= nil and version % 3 ~= 0
if has_tags then indexes[(version - 1) % 3 + 1].tag = { "tags", "g", each = "tags" } end

local rows = state.map("rows", { indexes = indexes[(version - 1) % 3 + 1] })
local filled = state.value("filled", false)
local answers = state.map("answers")
local twice = state.value("twice", false)
local payments = service("payments")

local commands, queries = {}, {}

local function set(key, row)
  row.tags = { row.g, row.n }
  rows:set(key, row)
end

function commands.fill(count, mark)
  if filled:get() then return false end
  filled:set(true)
  for key = 1, count do set(key, { g = key % 50, n = key % 37, f = version, c = key % 100 }) end
  return true
end

function commands.write(key, row, mark)
  row.f = version
  set(key, row)
end

function commands.remove(key, mark) rows:delete(key) end
function commands.move(from, to, mark) return rows:rename(from, to) end

function commands.regroup(key, g, mark)
  local row = rows:get(key)
  if not row then return {} end
  local was = row.g
  row.g = g
  set(key, row)
  row.g = was
  return { rows = { { key, row } } }
end

-- has_deadlines tries the option within, which is an error before version 10 of the language.
local function has_deadlines()
  local _, why = pcall(function() payments:call(0, { within = 1 }) error("undone", 0) end)
  return why == "undone"
end

-- The result is the deadline of each call, or 0.
function commands.order(count, keep, mark)
  local deadlines = {}
  for i = 1, count do
    local id = ctx.index() .. "." .. i
    local within = (ctx.index() + i) % 3 == 0 and has_deadlines() and 20 * 3 ^ (ctx.index() % 7) or nil
    deadlines[i] = within and ctx.time() + within or 0
    if state.random and (ctx.index() + i) % 2 == 0 then
      payments:request({ path = { "charges", id }, json = id, within = within }, "settled", id)
    else
      payments:call(id, within and { command = "settled", within = within } or "settled", id)
    end
  end
  if state.random and ctx.index() % 4 == 0 then -- no host may send this
    payments:request({ method = "DELETE", path = { "charges", ctx.index() } })
  end
  if not keep then fail("undone", "these calls must not be sent") end
  return { deadlines = deadlines }
end

function queries.row(key) return { rows = rows:range { from = key, limit = 1 } } end

-- tagged returns the keys of the rows with a tag. It reads each page again, by its two cursors.
local function tagged(tag, reverse)
  local all, after = {}, nil
  repeat
    local _, through = rows:page { by = "tag", prefix = { tag }, reverse = reverse, limit = 16, after = after }
    local keys = rows:keys { by = "tag", prefix = { tag }, reverse = reverse, after = after, through = through }
    for _, key in ipairs(keys) do all[#all + 1] = key end
    after = through
  until not after
  return all
end

function queries.group(first, reverse)
  local all, page, after = {}, nil, nil
  repeat
    page, after = rows:page { by = "group", prefix = { first }, reverse = reverse, limit = 16, after = after }
    for _, row in ipairs(page) do all[#all + 1] = row end
  until not after
  return { rows = all, count = rows:count { by = "group" }, tagged = has_tags and tagged(first, reverse) }
end

function queries.answers() return answers:range() end
function queries.twice() return twice:get() end

local function settled(answer, id)
  if answers:has(id) then twice:set(id) end
  if answer.timeout then return answers:set(id, "timeout " .. ctx.time()) end
  answers:set(id, answer.status .. " " .. (answer.headers and answer.headers.key or answer.body))
end

-- f is the form of a row. c changes with each form, so it shows every step that was left out or
-- repeated. A row with p changes at each call, which the machine has to refuse. This is for the
-- versions of the language before 13.
local function convert(row)
  while row.f < version do
    row.f = row.f + 1
    row.c = (row.c * 3 + row.f) % 101
  end
  if row.p then row.c = row.c + 1 end
  return row
end

-- migrations takes the same steps from version 13 on. They lose p, which the machine has to refuse.
local function migrations()
  local list = {}
  for form = 2, version do
    list[form - 1] = {
      name = "form" .. form,
      convert = { rows = function(row)
        row.f, row.c, row.p = form, (row.c * 3 + form) % 101, nil
        return row
      end },
      revert = { rows = function(row)
        row.f, row.c = form - 1, (row.c - form) * 34 % 101
        return row
      end },
    }
  end
  return list
end

return {
  name = "application", version = version, commands = commands, queries = queries,
  internal = { settled = settled }, convert = { rows = convert },
}
