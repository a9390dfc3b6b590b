-- The data. Each key has a row in the map `keys`, under the name that names.lua gives it. It holds
--
--   a string              its value
--   {value}               a value of `put` that is not a string
--   a type                the elements are in maps that the row owns; only a stream may have none
--   a type + LONG         the same, and some may have long names; see long.lua
--   PIECED                a string whose pieces are in `texts`; see pieces.lua
--   {HASH, text}          a small hash; see packed.lua
--   a negative number     a list of so many items, several to a row; see sequence.lua
--
-- The functions here take keys of the selected database.

local names, parse, watch = require "names", require "parse", require "watch"
local notify, long, packed = require("notify").event, require "long", require "packed"
local pieces, waiters = require "pieces", require "waiters"
local places, topic_of = waiters.places, waiters.topic
local rows, scope, name_of, label, MAX = names.rows, names.scope, names.of, names.label, names.MAX

local STRING, HASH, LIST, SET, ZSET, STREAM, LONG = 0, 1, 2, 3, 4, 5, 16
local PIECED = STRING + LONG
local TYPES = { [STRING] = "string", "hash", "list", "set", "zset", "stream" }
local CLASSES = { [STRING] = "$", "h", "l", "s", "z", "t" } -- of notifications

local elements = {
  state.map("fields", { of = rows, scan = true }),                  -- field -> value
  state.map("items", { of = rows }),                                -- position -> item, or items
  state.map("members", { of = rows, scan = true }),                 -- member -> true
  state.map("scores", { of = rows, scan = true, order = "value" }), -- member -> score
}

-- texts has what is too long for the other maps: name -> field or member, or number -> item or piece.
local texts = state.map("texts", { of = rows })

-- empty stands for the elements of a key that does not exist. Nothing is added to it.
local empty = state.map("empty", { scan = true, order = "value" })

local keys = {}

local db = {
  STRING = STRING, HASH = HASH, LIST = LIST, SET = SET, ZSET = ZSET, STREAM = STREAM,
  PIECED = PIECED,
  MAX_LENGTH = 4 * 1024 * 1024, -- of a string
  keys = keys, empty = empty, elements = elements, texts = texts, notify = notify,
  notifying = require("notify").setting, -- frequent commands read it to save a call of notify
  maps = { [STRING] = { texts }, [STREAM] = {} }, -- by type, all that a row may own
  checks = {},                             -- by type, a function that raises for a wrong RESTORE
  commands = {}, queries = {}, internal = {}, -- the other files add theirs
  private = {},                               -- the names of those that scripts cannot call
}
for kind, map in ipairs(elements) do db.maps[kind] = { map, texts } end

-- owned declares a map for each key of a type. It returns a function from a key to its map.
function db.owned(name, options, kind)
  options.of = rows
  local map = state.map(name, options)
  table.insert(db.maps[kind], map)
  return function(key) return map:of(name_of(key)) end
end

function db.selected() return scope() end

-- database reads the number of a database.
function db.database(text, message)
  local n = parse.integer(text, message)
  if n < 0 or n >= names.DATABASES then fail("err", "DB index is out of range") end
  return n
end

-- select selects a database until the end of the call.
function db.select(text) scope(db.database(text)) end

function db.wrong_type()
  fail("wrongtype", "Operation against a key holding the wrong kind of value")
end

-- kind_of returns the type for the value of a row, or nil without one.
local function kind_of(value)
  if type(value) == "number" then return value < 0 and LIST or value % LONG end
  if type(value) == "table" and value[2] then return HASH end
  return value and STRING
end

db.kind_of = kind_of

function db.kind(key) return kind_of(rows:get(name_of(key))) end

-- type_name returns what TYPE answers for the value of a row.
function db.type_name(value) return TYPES[kind_of(value)] or "none" end

-- exists reports whether there is a key, which must have the type.
function db.exists(key, kind)
  local found = db.kind(key)
  if found and found ~= kind then db.wrong_type() end
  return found ~= nil
end

-- signal notes that a key may have something for blocked clients, or has lost their groups.
function db.signal(key, kind)
  if places:len() > 0 then waiters.mark(waiters.queue(key, TYPES[kind])) end
end

-- announce is signal, and wakes the clients that wait at their nodes.
function db.announce(key, kind)
  if kind ~= LIST and kind ~= ZSET and kind ~= STREAM then return end
  emit(topic_of(key, TYPES[kind]))
  if places:len() > 0 then db.signal(key, kind) end
end

-- note_expiry has the blocked readers of a stream served when it expires, since no script runs then.
-- The caller arms the timer.
function db.note_expiry(key)
  local at, queue = rows:expires(name_of(key)), waiters.queue(key, "stream")
  if not at or not waiters.is_awaited(queue) then return waiters.mortal:delete(queue) end
  waiters.mortal:set(queue, { due = at, database = scope(), key = key })
end

function keys:get(key) return rows:get(name_of(key)) end
function keys:has(key) return rows:has(name_of(key)) end
function keys:expires(key) return rows:expires(name_of(key)) end

-- set keeps the time of a key, and what it owns.
function keys:set(key, value)
  local name = name_of(key)
  rows:set(name, value)
  if #name == MAX then label(name, key) end
end

function keys:expire(key, at)
  local name = name_of(key)
  if at and rows:has(name) then watch.note(name) end
  return rows:expire(name, at)
end

-- delete returns whether there was such a key.
function keys:delete(key)
  local name = name_of(key)
  local value = rows:get(name)
  if value == nil then return false end
  if value == STREAM then db.announce(key, STREAM) end -- its readers get an error
  watch.note(name)
  rows:delete(name)
  return true
end

-- delete is keys:delete with a notification.
function db.delete(key)
  local found = keys:delete(key)
  if found then notify("g", "del", key) end
  return found
end

-- expire is keys:expire with a notification.
function db.expire(key, at)
  if at <= ctx.time() then return db.delete(key) end
  local found = keys:expire(key, at)
  if found then notify("g", "expire", key) end
  if places:len() > 0 and waiters.is_awaited(waiters.queue(key, "stream")) then
    db.note_expiry(key)
    waiters.arm()
  end
  return found
end

-- text returns the string in the value of the row of a key, or nil if it has none.
function db.text(value, key)
  if type(value) == "string" then return value end
  if value == PIECED then
    local map = texts:of(name_of(key))
    return pieces.read(map, 0, pieces.length(map))
  end
  if type(value) == "table" and not value[2] then return json.encode(value[1]) end
  return nil
end

-- get returns the string at a key, or nil.
function db.get(key)
  local value = rows:get(name_of(key))
  if value == nil or type(value) == "string" then return value end
  return db.text(value, key) or db.wrong_type()
end

-- replace stores a string, without the elements and the expiry that the key had.
function db.replace(key, value)
  local name = name_of(key)
  local old = rows:get(name)
  if old and (type(old) == "number" or rows:expires(name)) then keys:delete(key) end
  rows:set(name, value)
  if #name == MAX then label(name, key) end
  notify("$", "set", key, not old)
end

-- create makes the row of a key that does not exist. Its value is the type, unless one is given.
function db.create(key, kind, value)
  keys:set(key, value or kind)
  db.announce(key, kind)
  notify(nil, nil, key, true)
end

-- longest returns the greatest length in a list of strings, or of each step-th of them.
function db.longest(list, first, step)
  local n = 0
  for i = first or 1, #list, step or 1 do
    if #list[i] > n then n = #list[i] end
  end
  return n
end

-- longest_in returns a bound on the lengths of the members of some sets or sorted sets.
function db.longest_in(list)
  for _, key in ipairs(list) do
    local value = keys:get(key)
    if value == SET + LONG or value == ZSET + LONG then return math.huge end
  end
  return MAX
end

local function long_map(name, kind) return long(elements[kind]:of(name), texts:of(name)) end

-- read returns the elements of a hash, set or sorted set, to read or to remove them; those of a
-- packed hash only to read them. A caller that passes names to the map gives their greatest length.
function db.read(key, kind, length)
  local name, is_long = name_of(key), length and length > MAX
  local found = rows:get(name)
  if found == kind and not is_long then return elements[kind]:of(name) end
  if found == nil then return is_long and long(empty, empty) or empty end
  if kind_of(found) ~= kind then db.wrong_type() end
  return type(found) == "table" and packed.map(found[2]) or long_map(name, kind)
end

-- write is read for a caller that adds elements. It creates the key, or unpacks it, if necessary.
function db.write(key, kind, length)
  local name = name_of(key)
  local found = rows:get(name)
  if found == kind and length <= MAX then return elements[kind]:of(name) end
  if found == kind + LONG then return long_map(name, kind) end
  local value = length > MAX and kind + LONG or kind
  if found == nil then
    db.create(key, kind, value)
  elseif kind_of(found) == kind then
    rows:set(name, value)
  else
    db.wrong_type()
  end
  local map = value == kind and elements[kind]:of(name) or long_map(name, kind)
  if type(found) == "table" then
    for _, row in ipairs(packed.rows(found[2])) do map:set(row[1], row[2]) end
  end
  return map
end

-- prune reports that elements were removed, and deletes the key if it has none left.
function db.prune(key, kind, map, event)
  notify(CLASSES[kind], event, key)
  if map:first() == nil then db.delete(key) end
end

-- remove deletes elements by name, and returns how many there were.
function db.remove(key, kind, list, event)
  local map, n = db.read(key, kind, db.longest(list)), 0
  for _, name in ipairs(list) do
    if map:has(name) then
      map:delete(name)
      n = n + 1
    end
  end
  if n > 0 then db.prune(key, kind, map, event) end
  return n
end

-- store replaces a key by one with these rows, each {name, value}, and returns their number.
function db.store(key, kind, list, event)
  if #list == 0 then
    db.delete(key)
    return 0
  end
  local is_new, length = not keys:delete(key), 0
  for _, row in ipairs(list) do length = math.max(length, #row[1]) end
  keys:set(key, kind)
  local map = db.write(key, kind, length)
  for _, row in ipairs(list) do map:set(row[1], row[2]) end
  db.announce(key, kind)
  if event then notify(CLASSES[kind], event, key, is_new) end
  return #list
end

-- sample returns up to count different random rows. If count is negative, it returns -count rows,
-- which may repeat.
function db.sample(map, count)
  if count <= -2 ^ 62 then fail("err", "value is out of range") end
  local n, list = map:len(), {}
  if n == 0 or count >= n then return map:range() end
  for i = 1, -count do list[i] = { map:at(ctx.random(n)) } end
  local swapped = {} -- a Fisher-Yates shuffle that stores only the places that have changed
  for i = 1, count do
    local j = i - 1 + ctx.random(n - i + 1)
    list[i] = { map:at(swapped[j] or j) }
    swapped[j] = swapped[i] or i
  end
  return list
end

return db
