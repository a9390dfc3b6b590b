-- Strings.

local db, parse, reply = require "db", require "parse", require "reply"
local names, pieces = require "names", require "pieces"
local commands, queries, keys, rows, name_of = db.commands, db.queries, db.keys, names.rows, names.of
local scope, MARK, MAX, notifying, OK = names.scope, names.MARK, names.MAX, db.notifying, reply.OK

local UNITS = { "ex", "px", "exat", "pxat" }
local SET = { nx = 0, xx = 0, get = 0, keepttl = 0, ex = 1, px = 1, exat = 1, pxat = 1 }
local RELATIVE = { EX = "ex", ex = "ex", PX = "px", px = "px" }
local GETEX = { persist = 0, ex = 1, px = 1, exat = 1, pxat = 1 }

-- deadline returns the time that options set, or nil.
local function deadline(command, options)
  local found
  for _, unit in ipairs(UNITS) do
    if options[unit] then
      if found or options.keepttl or options.persist then parse.syntax_error() end
      found = unit
    end
  end
  return found and parse.deadline(command, found, options[found])
end

local function set_with(key, value, options)
  if options.nx and options.xx then parse.syntax_error() end
  local at, kept = deadline("set", options), options.keepttl and keys:expires(key)
  local old, exists = options.get and db.get(key), keys:has(key)
  if options.nx and exists or options.xx and not exists then return old end
  db.replace(key, value)
  if at then db.expire(key, at) end
  if kept then
    keys:expire(key, kept)
    db.notify(nil, nil, key)
  end
  if options.get then return old end
  return reply.OK
end

function commands.set(key, value, ...)
  local word, time, extra = ...
  local unit = time and not extra and RELATIVE[word]
  if unit then -- the usual options
    local at = parse.deadline("set", unit, time)
    db.replace(key, value)
    db.expire(key, at)
    return OK
  end
  if word then return set_with(key, value, parse.options({ ... }, SET)) end
  if scope() ~= 0 or key >= MARK or #key > MAX or notifying:get() then
    db.replace(key, value)
  else -- the same, where the key is its own name and nothing is reported
    local old = rows:get(key)
    if old and (type(old) == "number" or rows:expires(key)) then keys:delete(key) end
    rows:set(key, value)
  end
  return OK
end

function commands.setnx(key, value) return set_with(key, value, { nx = true }) ~= nil end
function commands.getset(key, value) return set_with(key, value, { get = true }) end

for name, unit in pairs { setex = "ex", psetex = "px" } do
  commands[name] = function(key, time, value)
    db.replace(key, value)
    db.expire(key, parse.deadline(name, unit, time))
    return reply.OK
  end
end

function queries.get(key)
  local value = rows:get(name_of(key))
  if value == nil or type(value) == "string" then return value end
  if value == db.PIECED then return db.text(value, key) end
  if db.kind_of(value) ~= db.STRING then db.wrong_type() end
  return value[1]
end

function commands.getdel(key)
  local value = db.get(key)
  db.delete(key)
  return value
end

function commands.getex(key, ...)
  local options = parse.options({ ... }, GETEX)
  local value, at = db.get(key), deadline("getex", options)
  if at then db.expire(key, at) end
  if options.persist then commands.persist(key) end
  return value
end

function queries.mget(key1, ...)
  local list = { key1, ... }
  for i, key in ipairs(list) do list[i] = db.text(keys:get(key), key) or json.null end
  return list
end

function commands.mset(key1, value1, ...)
  local args = { key1, value1, ... }
  if #args % 2 == 1 then parse.wrong_count("mset") end
  for i = 1, #args, 2 do db.replace(args[i], args[i + 1]) end
  return reply.OK
end

function commands.msetnx(key1, value1, ...)
  local args = { key1, value1, ... }
  if #args % 2 == 1 then parse.wrong_count("msetnx") end
  for i = 1, #args, 2 do
    if keys:has(args[i]) then return false end
  end
  commands.mset(key1, value1, ...)
  return true
end

local strings = {}

-- open returns the length of the string at a key, and its text or the map of its pieces; or 0 and nil.
function strings.open(key)
  local name = name_of(key)
  local value = rows:get(name)
  if value == db.PIECED then
    local map = db.texts:of(name)
    return pieces.length(map), map
  end
  value = value and (db.text(value) or db.wrong_type())
  return value and #value or 0, value
end

-- read returns the bytes of an open string from an offset up to before another, as far as it has them.
function strings.read(length, source, from, to)
  if from >= length or from >= to then return "" end
  if type(source) == "string" then return source:sub(from + 1, to) end
  return pieces.read(source, from, to < length and to or length)
end

-- write puts a part at an offset of an open string. It returns what open would afterwards.
function strings.write(key, length, source, offset, part)
  length = math.max(length, offset + #part)
  if length > db.MAX_LENGTH then
    fail("err", "string exceeds maximum allowed size (" .. db.MAX_LENGTH .. " bytes)")
  end
  local is_whole = source == nil or type(source) == "string"
  if is_whole and length < pieces.FROM then
    source = pieces.splice(source or "", offset, part)
    keys:set(key, source)
    return length, source
  end
  if is_whole then
    keys:set(key, db.PIECED)
    pieces.are_used:set(true)
    local text = source or ""
    source = db.texts:of(name_of(key))
    pieces.write(source, 0, text)
  end
  pieces.write(source, offset, part)
  return length, source
end

function queries.strlen(key) return (strings.open(key)) end

function queries.getrange(key, start, stop)
  start, stop = parse.integer(start), parse.integer(stop)
  local length, source = strings.open(key)
  if start < 0 and stop < start then return "" end
  if start < 0 then start = math.max(length + start, 0) end
  if stop < 0 then stop = math.max(length + stop, 0) end
  return strings.read(length, source, start, stop + 1)
end

function commands.append(key, value)
  local length, source = strings.open(key)
  length = strings.write(key, length, source, length, value)
  db.notify("$", "append", key, not source)
  return length
end

function commands.setrange(key, offset, value)
  offset = parse.integer(offset)
  if offset < 0 then fail("err", "offset is out of range") end
  local length, source = strings.open(key)
  if value == "" then return length end
  length = strings.write(key, length, source, offset, value)
  db.notify("$", "setrange", key, not source)
  return length
end

return strings
