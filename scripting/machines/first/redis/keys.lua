-- Keys of any type.

local db, parse, reply = require "db", require "parse", require "reply"
local commands, queries, keys = db.commands, db.queries, db.keys

-- For one key, del returns a boolean as in the key-value machine. To Redis clients that is 1 or 0.
function commands.del(key1, ...)
  local n = 0
  for _, key in ipairs { key1, ... } do
    if keys:has(key) then
      keys:delete(key)
      n = n + 1
    end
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

function commands.flushall(...)
  parse.choice(parse.optional(...) or "sync", { sync = true, async = true })
  keys:remove {}
  return reply.OK
end

commands.unlink, queries.touch, commands.flushdb = commands.del, queries.exists, commands.flushall

function queries.type(key) return { ok = db.type_name(keys:get(key)) } end
function queries.dbsize() return keys:len() end
function queries.randomkey() return reply.column(db.sample(keys, 1), 1)[1] end

-- The API calls watch for WATCH and again for EXEC, which goes on if the results are equal.
function queries.watch(key1, ...)
  local list = { key1, ... }
  for i, key in ipairs(list) do list[i] = keys:changed(key) or false end
  return list
end

function commands.rename(key, newkey)
  if not keys:rename(key, newkey) then fail("err", "no such key") end
  db.announce(newkey, keys:get(newkey))
  return reply.OK
end

function commands.renamenx(key, newkey)
  if keys:has(key) and keys:has(newkey) then return false end
  commands.rename(key, newkey)
  return true
end

-- contents returns the value of the row of a key, and its elements if it has some.
local function contents(key)
  local value = keys:get(key)
  return value, type(value) == "number" and db.read(key, value):range() or nil
end

function commands.copy(source, destination, ...)
  local options = parse.options({ ... }, { replace = 0, db = 1 })
  if parse.integer(options.db or "0") ~= 0 then fail("err", "DB index is out of range") end
  if source == destination then fail("err", "source and destination objects are the same") end
  if not keys:has(source) or keys:has(destination) and not options.replace then return false end
  local value, rows = contents(source)
  if rows then db.store(destination, value, rows) else db.replace(destination, value) end
  keys:expire(destination, keys:expires(source))
  return true
end

-- A dump is {string} or {type, rows} in MessagePack. Redis has another format.
function queries.dump(key)
  local value, rows = contents(key)
  return value and msgpack.pack { db.text(value) or value, rows }
end

-- ROWS has the Lua types of the name and the value of an element, for each type of key.
local ROWS = { "string string", "number string", "string boolean", "string number" }

local function load_dump(key, dump)
  local value, rows = unpack(msgpack.unpack(dump))
  if type(value) == "string" then return db.replace(key, value) end
  for _, row in ipairs(rows) do
    assert(type(row[1]) .. " " .. type(row[2]) == ROWS[value] and row[2] and row[2] == row[2])
  end
  assert(db.store(key, value, rows) > 0)
end

function commands.restore(key, ttl, dump, ...)
  local options = parse.options({ ... }, { replace = 0, absttl = 0, idletime = 1, freq = 1 })
  if keys:has(key) and not options.replace then fail("busykey", "Target key name already exists.") end
  if parse.integer(ttl) < 0 then fail("err", "Invalid TTL value, must be >= 0") end
  if not pcall(load_dump, key, dump) then fail("err", "DUMP payload version or checksum are wrong") end
  if ttl ~= "0" then
    keys:expire(key, parse.deadline("restore", options.absttl and "pxat" or "px", ttl))
  end
  return reply.OK
end

-- MEMORY USAGE is an estimate: the bytes of the data, and so many for each row.
local ROW_BYTES = 64

function queries.memory(subcommand, key, ...)
  parse.choice(subcommand, { usage = true })
  parse.options({ ... }, { samples = 1 })
  local value, rows = contents(key)
  local bytes = ROW_BYTES + #key + #(db.text(value) or "")
  for _, row in ipairs(rows or {}) do
    bytes = bytes + ROW_BYTES + #tostring(row[1]) + #tostring(row[2])
  end
  return value and bytes
end
