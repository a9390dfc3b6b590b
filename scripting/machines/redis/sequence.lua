-- The items of a list, in a map from integer positions. The first item decides the form of a list:
--
--   plain    a row is an item. The row of the key is db.LIST.
--   packed   a row is an array of cells, WIDTH of them unless it is at an end. A cell is a short
--            item, or the number of a long one in db.texts. The row of the key is minus the length.
--
-- Both have the same methods. Indexes count from 0. After changes, the caller calls save.

local db, names = require "db", require "names"
local rows, name_of, LIST, texts = names.rows, names.of, db.LIST, db.texts
local items, insert = db.elements[LIST], table.insert

local WIDTH, MANY = 8, names.MANY
local PAGE = 256 -- rows that are read at a time
local MAX_FIRST, MAX_CELL = 64, 256 -- bytes of the item that begins a packed list, and of a cell

-- Pushes to a plain list leave a gap between positions, for insert. A list that is never empty has
-- room for 2^53 / GAP pushes at each end.
local GAP = 256

local plain, packed = {}, {}
local PLAIN, PACKED = { __index = plain }, { __index = packed }

local function reversed(list)
  for i = 1, #list / 2 do list[i], list[#list + 1 - i] = list[#list + 1 - i], list[i] end
  return list
end

-- pop_many is pop for either form, by pages.
local function pop_many(self, right, count)
  local list, n = {}, self:len()
  count = math.min(count, n)
  for done = 0, count - 1, PAGE do
    local limit = math.min(PAGE, count - done)
    local page = self:slice(right and n - done - limit or done, limit)
    if right then
      for i = 1, limit do list[done + i] = page[limit + 1 - i] end
    else
      for i = 1, limit do list[done + i] = page[i] end
    end
  end
  self:trim(right, count)
  return list
end

function plain:len() return self.map:len() end
function plain:save() end
function plain:set(index, item) self.map:set(self.map:at(index + 1), item) end

-- slice returns up to limit items from an index on.
function plain:slice(skip, limit)
  local list = self.map:range { skip = skip, limit = limit }
  for i, row in ipairs(list) do list[i] = row[2] end
  return list
end

function plain:push(right, list)
  local map = self.map
  local position = right and map:last() or map:first() or 0
  for i = 1, #list do
    position = position + (right and GAP or -GAP)
    map:set(position, list[i])
  end
end

-- pop removes up to count items at one end, and returns them, the outermost first.
function plain:pop(right, count)
  if count >= MANY then return pop_many(self, right, count) end
  local list = self.map:range { reverse = right, limit = count }
  for i, row in ipairs(list) do
    self.map:delete(row[1])
    list[i] = row[2]
  end
  return list
end

-- trim is pop without a result.
function plain:trim(right, count) self.map:remove { reverse = right, limit = count } end

-- remove removes up to `most` items that equal an element, from one end on, and returns their number.
function plain:remove(element, right, most)
  return self.map:remove_value(element, { reverse = right, limit = math.min(most, 2 ^ 52) })
end

-- insert adds an item before an index, which is that of neither the first item nor the end.
function plain:insert(index, item)
  local map = self.map
  local before = map:at(index)
  local position = before + math.ceil((map:at(index + 1) - before) / 2)
  while item do -- without a gap, items move on by one position until there is one
    local displaced = map:get(position)
    map:set(position, item)
    position, item = position + 1, displaced
  end
end

local function to_cell(self, item)
  if #item <= MAX_CELL then return item end
  local long = texts:of(self.name)
  local number = (long:last() or 0) + 1
  long:set(number, item)
  return number
end

local function to_item(self, cell)
  return type(cell) == "number" and texts:of(self.name):get(cell) or cell
end

local function free(self, cell)
  if type(cell) == "number" then texts:of(self.name):delete(cell) end
end

local function outermost(map, right)
  if right then return map:last() end
  return map:first()
end

local function push_cells(self, right, cells)
  local map = self.map
  local position, row = outermost(map, right)
  if not row or #row == WIDTH then position, row = (position or 0) + (right and 1 or -1), {} end
  for i = 1, #cells do
    if #row == WIDTH then
      map:set(position, row)
      position, row = position + (right and 1 or -1), {}
    end
    insert(row, right and #row + 1 or 1, cells[i])
  end
  if row[1] then map:set(position, row) end
  self.n = self.n + #cells
end

local function pop_cells(self, right, count)
  local cells = {}
  count = math.min(count, self.n)
  while #cells < count do
    local position, row = outermost(self.map, right)
    while row[1] and #cells < count do cells[#cells + 1] = table.remove(row, right and #row or 1) end
    if row[1] then self.map:set(position, row) else self.map:delete(position) end
  end
  self.n = self.n - count
  return cells
end

-- locate returns the number of rows before an index, and of cells before it in its row.
local function locate(self, index)
  local behind_first = index > 0 and index - #select(2, self.map:first()) or -1
  if behind_first < 0 then return 0, index end
  return 1 + math.floor(behind_first / WIDTH), behind_first % WIDTH
end

function packed:len() return self.n end

function packed:save()
  if self.n > 0 then rows:set(self.name, -self.n) end
end

function packed:slice(skip, limit)
  local list, n, before, offset = {}, 0, locate(self, skip)
  for _, row in ipairs(self.map:range { skip = before, limit = math.ceil(limit / WIDTH) + 1 }) do
    local cells, last = row[2], math.min(#row[2], offset + limit - n)
    n = n - offset
    for i = offset + 1, last do
      local cell = cells[i]
      list[n + i] = type(cell) == "number" and to_item(self, cell) or cell
    end
    n, offset = n + last, 0
  end
  return list
end

function packed:set(index, item)
  local before, offset = locate(self, index)
  local position, row = self.map:at(before + 1)
  free(self, row[offset + 1])
  row[offset + 1] = to_cell(self, item)
  self.map:set(position, row)
end

function packed:push(right, list)
  for i = 1, #list do
    if #list[i] > MAX_CELL then list[i] = to_cell(self, list[i]) end
  end
  push_cells(self, right, list)
end

-- pop_rows is pop for a list without long items. It copies whole rows, which takes fewer steps.
local function pop_rows(self, right, count)
  local map = self.map
  local list = pop_cells(self, right, #select(2, outermost(map, right)))
  local n, full = #list, math.floor(math.min(count - #list, self.n) / WIDTH)
  for skip = 0, full - 1, PAGE do
    for _, row in ipairs(map:range { reverse = right, skip = skip, limit = math.min(PAGE, full - skip) }) do
      local a, b, c, d, e, f, g, h = unpack(row[2])
      if right then a, b, c, d, e, f, g, h = h, g, f, e, d, c, b, a end
      list[n + 1] = a; list[n + 2] = b; list[n + 3] = c; list[n + 4] = d
      list[n + 5] = e; list[n + 6] = f; list[n + 7] = g; list[n + 8] = h
      n = n + WIDTH
    end
  end
  map:remove { reverse = right, limit = full }
  self.n = self.n - full * WIDTH
  for i, cell in ipairs(pop_cells(self, right, count - n)) do list[n + i] = cell end
  return list
end

function packed:pop(right, count)
  if count >= MANY then return (texts:of(self.name):len() == 0 and pop_rows or pop_many)(self, right, count) end
  local list = pop_cells(self, right, count)
  for i, cell in ipairs(list) do
    list[i] = to_item(self, cell)
    free(self, cell)
  end
  return list
end

-- number_runs returns the numbers of the long items in some rows at one end, as runs {least, greatest}.
local function number_runs(map, right, count)
  local runs, run = {}, { -1, -1 }
  for skip = 0, count - 1, PAGE do
    for _, row in ipairs(map:range { reverse = right, skip = skip, limit = math.min(PAGE, count - skip) }) do
      local cells = row[2]
      for i = right and #cells or 1, right and 1 or #cells, right and -1 or 1 do
        local cell = cells[i]
        if cell == run[2] + 1 then
          run[2] = cell
        elseif cell == run[1] - 1 then
          run[1] = cell
        elseif type(cell) == "number" then
          run = { cell, cell }
          runs[#runs + 1] = run
        end
      end
    end
  end
  return runs
end

-- free_rows frees the long items of some rows at one end. It reads these or the others, whichever
-- are fewer.
local function free_rows(self, right, count)
  local long, others = texts:of(self.name), self.map:len() - count
  if long:len() == 0 then return end
  if count <= others then
    for _, run in ipairs(number_runs(self.map, right, count)) do long:remove { from = run[1], to = run[2] } end
    return
  end
  local kept, from = number_runs(self.map, not right, others), 0
  table.sort(kept, function(a, b) return a[1] < b[1] end)
  for _, run in ipairs(kept) do
    if run[1] > from + 1 then long:remove { from = from, to = run[1], open = "both" } end
    from = run[2]
  end
  long:remove { from = from, open = "from" }
end

-- trim removes whole rows as a range, and the rest cell by cell.
function packed:trim(right, count)
  count = math.min(count, self.n)
  if count > WIDTH then
    local outer = #select(2, outermost(self.map, right))
    local full = math.floor((count - outer) / WIDTH)
    free_rows(self, right, 1 + full)
    self.map:remove { reverse = right, limit = 1 + full }
    self.n, count = self.n - outer - full * WIDTH, count - outer - full * WIDTH
  end
  for _, cell in ipairs(pop_cells(self, right, count)) do free(self, cell) end
end

local function to_items(self, cells)
  local list = {}
  for i, cell in ipairs(cells) do list[i] = to_item(self, cell) end
  return list
end

-- search looks for `most` cells with an element, from one end on. It returns the first and the last
-- of their rows, counted from that end, and how many more the last row has.
local function search(self, element, right, most)
  local found, first, last, is_long = 0, nil, nil, #element > MAX_CELL
  local range = { reverse = right, skip = 0, limit = 2 }
  repeat
    local page = self.map:range(range)
    for n = 1, #page do
      local list, before = is_long and to_items(self, page[n][2]) or page[n][2], found
      for i = 1, #list do
        if list[i] == element then found = found + 1 end
      end
      if found > before then
        last = range.skip + n
        first = first or last
        if found >= most then return first, last, found - most end
      end
    end
    range.skip, range.limit = range.skip + #page, math.min(2 * range.limit, PAGE)
  until #page == 0
  return first, last, 0
end

-- compact rewrites some rows at one end without up to `most` cells that have an element, after it has
-- passed over `spared` of those. It goes outwards, so that only the outermost row is not full.
local function compact(self, element, right, count, most, spared)
  local map, is_long, step = self.map, #element > MAX_CELL, right and 1 or -1
  local from, bound = map:at(count, { reverse = right }), right and "from" or "to"
  local inner, outer = right and 1 or WIDTH, right and WIDTH or 1
  local position, at, seen, stop = from, inner, 0, spared + most
  local row, range = { 0, 0, 0, 0, 0, 0, 0, 0 }, { reverse = not right, limit = PAGE }
  for _ = 1, count, PAGE do
    range[bound] = from
    local page = map:range(range)
    for _, pair in ipairs(page) do
      local cells = pair[2]
      local list = is_long and to_items(self, cells) or cells
      for i = right and 1 or #cells, right and #cells or 1, step do
        if list[i] == element then
          seen = seen + 1
          if seen > spared and seen <= stop then
            if is_long then free(self, cells[i]) end
            cells[i] = false
          end
        end
        if cells[i] then
          row[at] = cells[i]
          if at == outer then
            map:set(position, row)
            position, at = position + step, inner
          else
            at = at + step
          end
        end
      end
    end
    from = page[#page][1] + step
  end
  if at ~= inner then
    map:set(position, { unpack(row, right and 1 or at + 1, right and at - 1 or WIDTH) })
    position = position + step
  end
  map:remove { [bound] = position }
  return math.min(seen, stop) - spared
end

-- remove is that of plain. It rewrites the rows between those with the element and the nearer end.
function packed:remove(element, right, most)
  if #element <= MAX_CELL then
    local removed = self.map:remove_value(element, { reverse = right, limit = math.min(most, self.n), width = WIDTH })
    self.n = self.n - removed
    return removed
  end
  local is_all, length = most >= self.n, self.map:len()
  local first, last, surplus = search(self, element, right, is_all and 1 or most)
  if not first then return 0 end
  if is_all then last, surplus = length + 1 - search(self, element, not right, 1), 0 end
  local behind = length - first + 1
  local removed = behind < last and compact(self, element, not right, behind, most, 0)
    or compact(self, element, right, last, most, surplus)
  self.n = self.n - removed
  return removed
end

-- insert takes off the cells up to the place from the nearer end, and puts them back.
function packed:insert(index, item)
  local right = self.n - index < index
  local cells = pop_cells(self, right, right and self.n - index or index)
  cells[#cells + 1] = to_cell(self, item)
  push_cells(self, right, reversed(cells))
end

local sequence = { reversed = reversed }

-- open returns the list at a key, or nil. With the item that will be its first, it creates the key.
function sequence.open(key, first)
  local name = name_of(key)
  local found = rows:get(name)
  if found == LIST then return setmetatable({ map = items:of(name) }, PLAIN) end
  if found == nil then
    if not first then return nil end
    db.create(key, LIST)
    if #first > MAX_FIRST then return setmetatable({ map = items:of(name) }, PLAIN) end
  elseif type(found) ~= "number" or found > 0 then
    db.wrong_type()
  end
  return setmetatable({ map = items:of(name), name = name, n = -(found or 0) }, PACKED)
end

-- push adds items at one end, and returns the new length. It may change the array.
function sequence.push(key, right, list)
  local items_of_key = sequence.open(key, list[1])
  items_of_key:push(right, list)
  items_of_key:save()
  return items_of_key:len()
end

-- push_one is push for one item. It takes a short cut for the usual call.
function sequence.push_one(key, right, item)
  local name = name_of(key)
  local found = rows:get(name)
  if found == LIST then
    local map = items:of(name)
    map:set(right and map:last() + GAP or map:first() - GAP, item)
    return map:len()
  end
  if type(found) ~= "number" or found > 0 or #item > MAX_CELL then
    return sequence.push(key, right, { item })
  end
  local map, position, row = items:of(name)
  if right then position, row = map:last() else position, row = map:first() end
  if row[WIDTH] then
    map:set(right and position + 1 or position - 1, { item })
  else
    insert(row, right and #row + 1 or 1, item)
    map:set(position, row)
  end
  rows:set(name, found - 1)
  return 1 - found
end

-- pop_one pops a short item of a packed list that has others, which is the usual call. Otherwise it
-- does nothing, and returns nil.
function sequence.pop_one(key, right)
  local name = name_of(key)
  local found = rows:get(name)
  if type(found) ~= "number" or found > -2 then return nil end
  local map = items:of(name)
  local position, row = outermost(map, right)
  local item = table.remove(row, right and #row or 1)
  if type(item) ~= "string" then return nil end
  if row[1] then map:set(position, row) else map:delete(position) end
  rows:set(name, found + 1)
  return item
end

-- close saves a list, reports the change, and deletes the key if no items are left.
function sequence.close(key, list, event)
  list:save()
  db.notify("l", event, key)
  if list.n == 0 or not list.n and list.map:first() == nil then db.delete(key) end
end

-- all returns the items at a key.
function sequence.all(key)
  local list = sequence.open(key)
  return list and list:slice(0, list:len()) or {}
end

return sequence
