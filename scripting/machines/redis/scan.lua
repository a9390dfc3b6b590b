-- KEYS, and the commands that read in steps.

local db, parse, reply = require "db", require "parse", require "reply"
local glob, names = require "glob", require "names"
local queries, rows = db.queries, names.rows

local MARK, PAGE = names.MARK, 1024

-- behind returns the least text that follows all which begin with a start, or nil.
local function behind(start)
  local last = #start
  while start:byte(last) == 255 do last = last - 1 end
  return last > 0 and start:sub(1, last - 1) .. string.char(start:byte(last) + 1) or nil
end

-- Keys are sorted, so only those with the literal prefix of the pattern are read.
function queries.keys(pattern)
  local matches, found = glob(pattern), {}
  for _, start in ipairs(names.starts(pattern:match("^[^*?[\\]*"))) do
    local is_own_name = start < MARK
    local range = { from = start, to = behind(start) or is_own_name and MARK or nil, open = "to", limit = PAGE }
    repeat
      local page = rows:keys(range)
      for i = 1, #page do
        local key = is_own_name and page[i] or names.key(page[i])
        if matches(key) then found[#found + 1] = key end
      end
      range.from, range.open = page[PAGE], "both"
    until #page < PAGE
  end
  return found
end

local FEW_KEYS, MAX_PASSED = 100, 1000

-- selected scans the selected database. All databases have one order, so a step passes over the
-- keys of others, and a small database is returned at once.
local selected = {}

function selected:scan(cursor, count)
  local database, found = db.selected(), {}
  local range = names.range(database)
  local n, page, after = rows:count(range), nil, 0
  if n == 0 or cursor == 0 and n < rows:len() and n <= FEW_KEYS then
    page = rows:range(range)
  else
    local scaled = math.min(math.floor(count * rows:len() / n), MAX_PASSED)
    page, after = rows:scan(cursor, math.max(count, scaled))
  end
  for _, row in ipairs(page) do
    if names.database(row[1]) == database then found[#found + 1] = { names.key(row[1]), row[2] } end
  end
  return found, after
end

-- Redis keeps a collection in one piece while it has at most so many elements, of SHORT bytes each.
local FEW, SHORT = { [db.HASH] = 512, [db.SET] = 512, [db.ZSET] = 128 }, 64

local function is_integer(text)
  return text == "0" or text:find("^%-?[1-9]%d*$") and (#text < 19 or pcall(parse.integer, text))
end

local function is_less(a, b)
  local is_negative = a[1]:byte() == 45
  if is_negative ~= (b[1]:byte() == 45) then return is_negative end
  if is_negative then a, b = b, a end
  return #a[1] < #b[1] or #a[1] == #b[1] and a[1] < b[1]
end

-- whole returns all rows of a small collection in the order of Redis, or nil for another.
local function whole(map, kind)
  if not map.pairs or map:len() > FEW[kind] then return nil end -- a packed hash has one page anyway
  local list, are_integers = {}, kind == db.SET
  for name, value in map:pairs() do
    if #name > SHORT or kind == db.HASH and #value > SHORT then return nil end
    list[#list + 1], are_integers = { name, value }, are_integers and is_integer(name)
  end
  if are_integers then table.sort(list, is_less) end
  return kind == db.ZSET and map:range { by = "value" } or list
end

-- collection returns an object that scans a key.
local function collection(key, kind)
  local map = db.read(key, kind)
  return { scan = function(_, cursor, count)
    local list = cursor == 0 and whole(map, kind)
    if list then return list, 0 end
    return map:scan(cursor, count)
  end }
end

-- scan returns the next cursor and the names of rows, each followed by show(value) if there is show.
local function scan(map, cursor, args, show)
  if not cursor:find("^%d+$") or #cursor > 20 then fail("err", "invalid cursor") end
  local options = parse.options(args, { match = 1, count = 1, type = map == selected and 1 })
  local count, matches = parse.integer(options.count or "10"), glob(options.match or "*")
  if count < 1 then parse.syntax_error() end
  local found, page, after = {}, map:scan(math.min(tonumber(cursor), 2 ^ 53), math.min(count, 2 ^ 30))
  for _, row in ipairs(page) do
    if matches(row[1]) and (not options.type or options.type:lower() == db.type_name(row[2])) then
      found[#found + 1] = row[1]
      if show then found[#found + 1] = show(row[2]) end
    end
  end
  return { tostring(after), found }
end

function queries.scan(cursor, ...) return scan(selected, cursor, { ... }) end
function queries.sscan(key, cursor, ...) return scan(collection(key, db.SET), cursor, { ... }) end

function queries.hscan(key, cursor, ...)
  return scan(collection(key, db.HASH), cursor, { ... }, tostring)
end

function queries.zscan(key, cursor, ...)
  return scan(collection(key, db.ZSET), cursor, { ... }, reply.score)
end
