-- Maps with keys of any length, for fields and members. A key of more than MAX bytes is stored
-- under a name of its first KEPT bytes and its SHA-1, and a second map has the key of that name.
--
-- Names sort as their keys do, except within a run: adjacent rows that begin with the same KEPT
-- bytes and, in the order by value, have the same value. Runs are sorted when they are read.

local MAX, KEPT = require("names").MAX, 984
local NAME = KEPT + 40
local PAGE, MANY = 16, require("names").MANY

local methods = {}
local META = { __index = methods }

local function key_of(self, name) return #name == NAME and self.texts:get(name) or name end

-- name_of returns the name of a key, or nil if another key has it.
local function name_of(self, key)
  local name = #key > MAX and key:sub(1, KEPT) .. sha1(key) or key
  if #name == NAME and self.map:has(name) and key_of(self, name) ~= key then return nil end
  return name
end

local function with_keys(self, rows)
  for _, row in ipairs(rows) do row[1] = key_of(self, row[1]) end
  return rows
end

function methods:len() return self.map:len() end
function methods:has(key) return self:get(key) ~= nil end

function methods:get(key)
  local name = name_of(self, key)
  return name and self.map:get(name)
end

function methods:set(key, value)
  local name = name_of(self, key) or fail("err", "another element has the same SHA-1 hash")
  if #key > MAX and not self.map:has(name) then self.texts:set(name, key) end
  self.map:set(name, value)
end

function methods:delete(key)
  local name = name_of(self, key)
  if not name then return end
  if #key > MAX then self.texts:delete(name) end
  self.map:delete(name)
end

-- at, first and pairs go by the order of names.
function methods:at(i)
  local name, value = self.map:at(i)
  return name and key_of(self, name), value
end

function methods:first() return self:at(1) end

function methods:pairs()
  local step = self.map:pairs()
  return function()
    local name, value = step()
    return name and key_of(self, name), value
  end
end

function methods:scan(cursor, count)
  local rows, after = self.map:scan(cursor, count)
  return with_keys(self, rows), after
end

local function is_same_run(a, b, by)
  return #a[1] >= KEPT and (by ~= "value" or a[2] == b[2]) and a[1]:sub(1, KEPT) == b[1]:sub(1, KEPT)
end

-- rest_of_run returns how many rows of its run follow the row at a place, counted from 1.
local function rest_of_run(map, place, by, reverse)
  local row, n = { map:at(place, { by = by, reverse = reverse }) }, 0
  while #row[1] >= KEPT do
    local page = map:range { by = by, reverse = reverse, skip = place + n, limit = PAGE }
    for i = 1, PAGE do
      if not page[i] or not is_same_run(row, page[i], by) then return n end
      n = n + 1
    end
  end
  return n
end

-- runs returns the rows behind place lo up to hi, extended to whole runs, and the number before them.
local function runs(self, by, lo, hi)
  local map = self.map
  lo, hi = lo - rest_of_run(map, map:len() - lo, by, true), hi + rest_of_run(map, hi, by, false)
  local rows = with_keys(self, map:range { by = by, skip = lo, limit = hi - lo })
  table.sort(rows, function(a, b)
    if by == "value" and a[2] ~= b[2] then return a[2] < b[2] end
    return a[1] < b[1]
  end)
  return rows, lo
end

-- before returns the number of rows before a key or a value, and with `behind` also those at it.
local function before(self, by, bound, behind)
  if by == "value" or #bound < KEPT then
    return self.map:count { by = by, to = bound, open = not behind and "to" or nil }
  end
  local n = self.map:count { to = bound:sub(1, KEPT), open = "to" }
  for _, row in ipairs(n < self.map:len() and runs(self, by, n, n + 1) or {}) do
    if row[1] < bound or behind and row[1] == bound then n = n + 1 end
  end
  return n
end

-- places returns the ends of the range that options choose.
local function places(self, o)
  local lo = o.from and before(self, o.by, o.from, o.open == "from" or o.open == "both") or 0
  local hi = o.to and before(self, o.by, o.to, o.open ~= "to" and o.open ~= "both") or self:len()
  local skip = o.skip or 0
  local n = math.max(math.min(hi - lo - skip, o.limit or math.huge), 0)
  if o.reverse then return hi - skip - n, hi - skip, n end
  return lo + skip, lo + skip + n, n
end

function methods:count(options) return (select(3, places(self, options))) end

function methods:range(options)
  if not options then return with_keys(self, self.map:range()) end -- in the order of names
  local lo, hi, n = places(self, options)
  if n == 0 then return {} end
  local chosen, rows, skipped = {}, runs(self, options.by, lo, hi)
  for i = 1, n do chosen[i] = rows[(options.reverse and hi + 1 - i or lo + i) - skipped] end
  return chosen
end

function methods:keys()
  local list = self.map:keys()
  for i, name in ipairs(list) do list[i] = key_of(self, name) end
  return list
end

-- remove_many removes the rows behind place lo up to hi. It sorts only the runs at both ends, and
-- returns false if there is nothing between these.
local function remove_many(self, by, lo, hi)
  local map = self.map
  local head = lo > 0 and rest_of_run(map, lo, by, false) or 0
  local tail = hi < map:len() and rest_of_run(map, map:len() - hi, by, true) or 0
  if head + tail >= hi - lo then return false end
  local ends = { self:range { by = by, skip = lo, limit = head }, self:range { by = by, skip = hi - tail, limit = tail } }
  map:remove { by = by, skip = lo + head, limit = hi - lo - head - tail }
  for _, rows in ipairs(ends) do
    for _, row in ipairs(rows) do self:delete(row[1]) end
  end
  for _, name in ipairs(self.texts:keys()) do
    if not map:has(name) then self.texts:delete(name) end
  end
  return true
end

function methods:remove(options)
  local lo, hi, n = places(self, options)
  if n >= MANY and remove_many(self, options.by, lo, hi) then return n end
  local rows = self:range(options)
  for _, row in ipairs(rows) do self:delete(row[1]) end
  return #rows
end

function methods:rank(key, options)
  local name = name_of(self, key)
  local place = name and self.map:rank(name, { by = options.by })
  if not place then return nil end
  local rows, skipped = runs(self, options.by, place - 1, place)
  for i, row in ipairs(rows) do
    if row[1] == key then return options.reverse and self:len() + 1 - skipped - i or skipped + i end
  end
end

return function(map, texts) return setmetatable({ map = map, texts = texts }, META) end
