-- Strings.

local db, parse, reply = require "db", require "parse", require "reply"
local commands, queries, keys = db.commands, db.queries, db.keys

local MAX_LENGTH = 1024 * 1024 - 5 -- a value has at most 1 MiB when it is encoded
local UNITS = { "ex", "px", "exat", "pxat" }
local SET = { nx = 0, xx = 0, get = 0, keepttl = 0, ex = 1, px = 1, exat = 1, pxat = 1 }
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
  local at = deadline("set", options) or options.keepttl and keys:expires(key)
  local old, exists = options.get and db.get(key), keys:has(key)
  if options.nx and exists or options.xx and not exists then return old end
  db.replace(key, value)
  if at then keys:expire(key, at) end
  if options.get then return old end
  return reply.OK
end

function commands.set(key, value, ...)
  if ... then return set_with(key, value, parse.options({ ... }, SET)) end
  db.replace(key, value)
  return reply.OK
end

function commands.setnx(key, value) return set_with(key, value, { nx = true }) ~= nil end
function commands.getset(key, value) return set_with(key, value, { get = true }) end

for name, unit in pairs { setex = "ex", psetex = "px" } do
  commands[name] = function(key, time, value)
    db.replace(key, value)
    keys:expire(key, parse.deadline(name, unit, time))
    return reply.OK
  end
end

function queries.get(key)
  local value = keys:get(key)
  local kind = type(value)
  if kind == "number" then db.wrong_type() end
  if kind == "table" then return value[1] end
  return value
end

function commands.getdel(key)
  local value = db.get(key)
  keys:delete(key)
  return value
end

function commands.getex(key, ...)
  local options = parse.options({ ... }, GETEX)
  local value, at = db.get(key), deadline("getex", options)
  if at or options.persist then keys:expire(key, at) end
  return value
end

function queries.mget(key1, ...)
  local list = { key1, ... }
  for i, key in ipairs(list) do list[i] = db.text(keys:get(key)) or json.null end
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

function queries.strlen(key) return #(db.get(key) or "") end

function queries.getrange(key, start, stop)
  start, stop = parse.integer(start), parse.integer(stop)
  local value = db.get(key) or ""
  if start < 0 and stop < start then return "" end
  if start < 0 then start = math.max(#value + start, 0) end
  if stop < 0 then stop = math.max(#value + stop, 0) end
  return value:sub(start + 1, stop + 1)
end

-- overwrite stores old with a part at an offset, and returns the new length.
local function overwrite(key, old, offset, part)
  if offset + #part > MAX_LENGTH then
    fail("err", "string exceeds maximum allowed size (" .. MAX_LENGTH .. " bytes)")
  end
  local padding = string.rep("\0", offset - #old)
  local value = old:sub(1, offset) .. padding .. part .. old:sub(offset + #part + 1)
  keys:set(key, value)
  return #value
end

function commands.append(key, value)
  local old = db.get(key) or ""
  return overwrite(key, old, #old, value)
end

function commands.setrange(key, offset, value)
  offset = parse.integer(offset)
  if offset < 0 then fail("err", "offset is out of range") end
  local old = db.get(key) or ""
  return value == "" and #old or overwrite(key, old, offset, value)
end

-- locate returns the offset of the byte with a bit, and the mask of the bit.
local function locate(offset)
  local message = "bit offset is not an integer or out of range"
  offset = parse.count(offset, 0, message)
  if offset >= 2 ^ 32 then fail("err", message) end
  return math.floor(offset / 8), bit.rshift(128, offset % 8)
end

function queries.getbit(key, offset)
  local at, mask = locate(offset)
  return bit.band((db.get(key) or ""):byte(at + 1) or 0, mask) ~= 0
end

function commands.setbit(key, offset, value)
  local at, mask = locate(offset)
  if value ~= "0" and value ~= "1" then fail("err", "bit is not an integer or out of range") end
  local old = db.get(key) or ""
  local byte = old:byte(at + 1) or 0
  local was = bit.band(byte, mask)
  overwrite(key, old, at, string.char(byte - was + (value == "1" and mask or 0)))
  return was ~= 0
end
