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

local WIDTH = 8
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
  local list = self.map:range { reverse = right, limit = count }
  for i, row in ipairs(list) do
    self.map:delete(row[1])
    list[i] = row[2]
  end
  return list
end

-- trim is pop without a result.
function plain:trim(right, count) self.map:remove { reverse = right, limit = count } end

-- remove removes the items at some ascending indexes.
function plain:remove(indexes)
  for i = #indexes, 1, -1 do self.map:delete((self.map:at(indexes[i] + 1))) end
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
    self.map:set(position, row[1] and row or nil)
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
  local list, before, offset = {}, locate(self, skip)
  for _, row in ipairs(self.map:range { skip = before, limit = math.ceil(limit / WIDTH) + 1 }) do
    for i = offset + 1, math.min(#row[2], offset + limit - #list) do
      list[#list + 1] = to_item(self, row[2][i])
    end
    offset = 0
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

function packed:pop(right, count)
  local list = pop_cells(self, right, count)
  for i, cell in ipairs(list) do
    list[i] = to_item(self, cell)
    free(self, cell)
  end
  return list
end

function packed:trim(right, count)
  for _, cell in ipairs(pop_cells(self, right, count)) do free(self, cell) end
end

-- remove and insert take off the cells up to the place from the nearer end, and put them back.
function packed:remove(indexes)
  local n, is_removed, kept = self.n, {}, {}
  local right = n - indexes[1] < indexes[#indexes] + 1
  for _, index in ipairs(indexes) do is_removed[right and n - index or index + 1] = true end
  for i, cell in ipairs(pop_cells(self, right, right and n - indexes[1] or indexes[#indexes] + 1)) do
    if is_removed[i] then free(self, cell) else kept[#kept + 1] = cell end
  end
  push_cells(self, right, reversed(kept))
end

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
