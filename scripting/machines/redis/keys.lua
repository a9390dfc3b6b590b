-- Keys of any type, and databases.

local db, parse, reply = require "db", require "parse", require "reply"
local names, watch, notify = require "names", require "watch", require "notify"
local waiters = require "waiters"
local commands, queries, keys, rows, scope = db.commands, db.queries, db.keys, names.rows, names.scope

-- For one key, del returns a boolean as in the key-value machine. To Redis clients that is 1 or 0.
function commands.del(key1, ...)
  local n = 0
  for _, key in ipairs { key1, ... } do
    if db.delete(key) then n = n + 1 end
  end
  return ... and n or n == 1
end

function queries.exists(key1, ...)
  local n = 0
  for _, key in ipairs { key1, ... } do
    if keys:has(key) then n = n + 1 end
  end
  return n
end

commands.unlink, queries.touch = commands.del, queries.exists

-- within calls f with another database selected.
local function within(database, f, ...)
  local selected = scope()
  scope(database)
  local ok, result = pcall(f, ...) -- a script may catch the error, and go on
  scope(selected)
  if not ok then error(result, 0) end
  return result
end

local MAX_SEARCHED, MAX_WOKEN = 10000, 100

-- wake_readers announces the first streams in a range, whose groups are about to be deleted.
local function wake_readers(range)
  local n, first = 0, { from = range.from, to = range.to, open = "to", limit = MAX_SEARCHED }
  for _, name in ipairs(rows:keys(first)) do
    if n < MAX_WOKEN and rows:get(name) == db.STREAM then
      within(names.database(name), db.announce, names.key(name), db.STREAM)
      n = n + 1
    end
  end
end

-- signal_streams is signal for the streams that have blocked readers, in one database or in all.
local function signal_streams(database)
  for _, row in ipairs(waiters.tickets:range()) do
    local t = row[2]
    if t.need.type == "stream" and t.database == (database or t.database) then
      for _, key in ipairs(t.need.keys) do within(t.database, db.signal, key, db.STREAM) end
    end
  end
end

local function flush(database, ...)
  local range = database and names.range(database) or { skip = 0 } -- every row
  parse.choice(parse.optional(...) or "sync", { sync = true, async = true })
  signal_streams(database)
  wake_readers(range)
  watch.note_all(range)
  notify.forget(range)
  rows:remove(range)
  return reply.OK
end

function commands.flushall(...) return flush(nil, ...) end
function commands.flushdb(...) return flush(scope(), ...) end

function queries.type(key) return { ok = db.type_name(keys:get(key)) } end
function queries.dbsize() return rows:count(names.range(scope())) end

function queries.randomkey()
  local range = names.range(scope())
  local n = rows:count(range)
  if n == 0 then return nil end
  range.skip, range.limit = ctx.random(n) - 1, 1
  return names.key(rows:keys(range)[1])
end

-- keyspace returns {database, keys, keys that expire} for each database that has keys. It reads the
-- keys of all but the largest.
function queries.keyspace()
  local list, largest, rest = {}, nil, rows:expiring()
  for n = 0, names.DATABASES - 1 do
    local row = { n, rows:count(names.range(n)), 0 }
    if row[2] > 0 then list[#list + 1] = row end
    if not largest or row[2] > largest[2] then largest = row end
  end
  for _, row in ipairs(list) do
    if row ~= largest and rest > 0 then
      local range = names.range(row[1])
      row[3] = rows:expiring(range.from, range.to)
      rest = rest - row[3]
    end
  end
  largest[3] = rest
  return list
end

-- arrive gives a row the name of a key that does not exist.
local function arrive(name, key)
  local new = names.of(key)
  names.rename(name, new, key)
  if rows:expires(new) then watch.note(new) end
  db.announce(key, db.kind(key))
end

-- leave returns the name of a key whose row is about to move.
local function leave(key)
  local name = names.of(key)
  if rows:get(name) == db.STREAM then db.announce(key, db.STREAM) end
  watch.note(name)
  return name
end

function commands.rename(key, newkey)
  if not keys:has(key) then fail("err", "no such key") end
  if key == newkey then return reply.OK end
  keys:delete(newkey)
  arrive(leave(key), newkey)
  db.notify(nil, nil, newkey, true)
  db.notify("g", "rename_from", key)
  db.notify("g", "rename_to", newkey)
  return reply.OK
end

function commands.renamenx(key, newkey)
  if keys:has(key) and keys:has(newkey) then return false end
  commands.rename(key, newkey)
  return true
end

local function same_objects() fail("err", "source and destination objects are the same") end

function commands.move(key, database)
  local to = db.database(database)
  if to == scope() then same_objects() end
  if not keys:has(key) or within(to, keys.has, keys, key) then return false end
  within(to, arrive, leave(key), key)
  within(to, db.notify, nil, nil, key, true)
  db.notify("g", "move_from", key)
  within(to, db.notify, "g", "move_to", key)
  return true
end

-- park moves the rows of the selected database to names behind those of all databases, numbered
-- from `first` on. It returns their keys.
local function park(first)
  local list = rows:keys(names.range(scope()))
  for i, name in ipairs(list) do
    list[i] = names.key(name)
    names.rename(leave(list[i]), names.MARK .. "\255" .. (first + i), "")
  end
  return list
end

local function unpark(first, list)
  for i, key in ipairs(list) do
    arrive(names.MARK .. "\255" .. (first + i), key)
    db.notify(nil, nil, key)
  end
end

function commands.swapdb(index1, index2)
  parse.integer(index1, "invalid first DB index")
  local b, a = db.database(index2, "invalid second DB index"), db.database(index1)
  if a == b then return reply.OK end
  notify.forget(names.range(a))
  notify.forget(names.range(b))
  local of_a = within(a, park, 0)
  local of_b = within(b, park, #of_a)
  within(b, unpark, 0, of_a)
  within(a, unpark, #of_a, of_b)
  return reply.OK
end

local function copy_row(name, key)
  local value = rows:get(name)
  keys:delete(key)
  db.create(key, db.kind_of(value), value)
  for _, map in ipairs(type(value) == "number" and db.maps[db.kind_of(value)] or {}) do
    local copy = map:of(names.of(key))
    for _, row in ipairs(map:of(name):range()) do copy:set(row[1], row[2]) end
  end
  keys:expire(key, rows:expires(name))
  db.notify("g", "copy_to", key)
end

function commands.copy(source, destination, ...)
  local options = parse.options({ ... }, { replace = 0, db = 1 })
  local to = options.db and db.database(options.db) or scope()
  if source == destination and to == scope() then same_objects() end
  if not keys:has(source) or not options.replace and within(to, keys.has, keys, destination) then
    return false
  end
  within(to, copy_row, names.of(source), destination)
  return true
end

-- MEMORY USAGE is an estimate: the bytes of the data, and so many for each row.
local ROW_BYTES = 64

local function size(value)
  if type(value) ~= "table" then return #tostring(value) end
  local bytes = 0
  for _, part in pairs(value) do bytes = bytes + 1 + size(part) end
  return bytes
end

function queries.memory(subcommand, key, ...)
  parse.choice(subcommand, { usage = true })
  parse.options({ ... }, { samples = 1 })
  local value = keys:get(key)
  if value == nil then return nil end
  local bytes = ROW_BYTES + #key + size(value)
  for _, map in ipairs(db.maps[db.kind_of(value)]) do
    for name, element in map:of(names.of(key)):pairs() do
      bytes = bytes + ROW_BYTES + size(name) + size(element)
    end
  end
  return bytes
end
