-- DUMP and RESTORE. A dump is {string} or {type, rows} in MessagePack; a stream has the rows of each
-- of its maps. Redis has another format.

local db, parse, reply = require "db", require "parse", require "reply"
local names, packed, sequence = require "names", require "packed", require "sequence"
local keys, LIST, STREAM = db.keys, db.LIST, db.STREAM

local function rows_of(key, kind)
  if kind ~= LIST and kind ~= STREAM then return db.read(key, kind):range() end
  local rows = {}
  if kind == LIST then
    for i, item in ipairs(sequence.all(key)) do rows[i] = { i, item } end
  else
    for i, map in ipairs(db.maps[kind]) do rows[i] = map:of(names.of(key)):range() end
  end
  return rows
end

function db.queries.dump(key)
  local kind = db.kind(key)
  return kind and msgpack.pack(kind == db.STRING and { db.get(key) } or { kind, rows_of(key, kind) })
end

-- ROWS has the Lua types of the name and the value of an element, for each type of key.
local ROWS = { "string string", "number string", "string boolean", "string number" }

local function load_stream(key, parts)
  db.create(key, STREAM)
  for i, map in ipairs(db.maps[STREAM]) do
    for _, row in ipairs(parts[i]) do map:of(names.of(key)):set(row[1], row[2]) end
  end
  if db.checks[STREAM] then db.checks[STREAM](key) end
end

local function load_dump(key, dump)
  local value, rows = unpack(msgpack.unpack(dump))
  if type(value) == "string" then return db.create(key, db.STRING, value) end
  if value == STREAM then return load_stream(key, rows) end
  assert(rows[1])
  for _, row in ipairs(rows) do
    assert(type(row[1]) .. " " .. type(row[2]) == ROWS[value] and row[2] and row[2] == row[2])
  end
  if value == LIST then return sequence.push(key, true, reply.column(rows, 2)) end
  local text = value == db.HASH and packed.of(rows)
  if text then return db.create(key, value, { value, text }) end
  db.store(key, value, rows)
  db.notify(nil, nil, key, true)
end

function db.commands.restore(key, ttl, dump, ...)
  local options = parse.options({ ... }, { replace = 0, absttl = 0, idletime = 1, freq = 1 })
  if keys:has(key) and not options.replace then fail("busykey", "Target key name already exists.") end
  if parse.integer(ttl) < 0 then fail("err", "Invalid TTL value, must be >= 0") end
  keys:delete(key)
  if not pcall(load_dump, key, dump) then fail("err", "DUMP payload version or checksum are wrong") end
  if ttl ~= "0" then
    keys:expire(key, parse.deadline("restore", options.absttl and "pxat" or "px", ttl))
  end
  db.notify("g", keys:has(key) and "restore" or "del", key)
  return reply.OK
end
