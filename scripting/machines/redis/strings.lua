-- Strings.

local db, parse, reply = require "db", require "parse", require "reply"
local names = require "names"
local commands, queries, keys, rows, name_of = db.commands, db.queries, db.keys, names.rows, names.of
local scope, MARK, MAX, notifying, OK = names.scope, names.MARK, names.MAX, db.notifying, reply.OK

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
  if ... then return set_with(key, value, parse.options({ ... }, SET)) end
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

local strings = {}

-- padded returns a text with zeros behind it, up to a length.
function strings.padded(text, length)
  if length > db.MAX_LENGTH then
    fail("err", "string exceeds maximum allowed size (" .. db.MAX_LENGTH .. " bytes)")
  end
  return length > #text and text .. string.rep("\0", length - #text) or text
end

-- overwrite stores old, which may be nil, with a part at an offset. It returns the new length.
function strings.overwrite(key, old, offset, part, event)
  local text = strings.padded(old or "", offset + #part)
  text = text:sub(1, offset) .. part .. text:sub(offset + #part + 1)
  keys:set(key, text)
  db.notify("$", event, key, not old)
  return #text
end

function commands.append(key, value)
  local old = db.get(key)
  return strings.overwrite(key, old, #(old or ""), value, "append")
end

function commands.setrange(key, offset, value)
  offset = parse.integer(offset)
  if offset < 0 then fail("err", "offset is out of range") end
  local old = db.get(key)
  return value == "" and #(old or "") or strings.overwrite(key, old, offset, value, "setrange")
end

return strings
