-- Hashes. HINCRBY is in counters.lua.

local db, parse, reply = require "db", require "parse", require "reply"
local commands, queries, HASH = db.commands, db.queries, db.HASH

-- set returns 1 if the field is new, and otherwise 0.
local function set(hash, field, value)
  local added = hash:has(field) and 0 or 1
  hash:set(field, value)
  return added
end

function commands.hset(key, field, value, ...)
  if not ... then return set(db.write(key, HASH), field, value) end
  local args, added = { field, value, ... }, 0
  if #args % 2 == 1 then parse.wrong_count("hset") end
  local hash = db.write(key, HASH)
  for i = 1, #args, 2 do added = added + set(hash, args[i], args[i + 1]) end
  return added
end

function commands.hmset(key, field, value, ...)
  if select("#", ...) % 2 == 1 then parse.wrong_count("hmset") end
  commands.hset(key, field, value, ...)
  return reply.OK
end

function commands.hsetnx(key, field, value)
  local hash = db.write(key, HASH)
  return hash:has(field) and 0 or set(hash, field, value)
end

function commands.hdel(key, field, ...) return db.remove(key, HASH, { field, ... }) end

function queries.hget(key, field) return db.read(key, HASH):get(field) end
function queries.hexists(key, field) return db.read(key, HASH):has(field) end
function queries.hstrlen(key, field) return #(db.read(key, HASH):get(field) or "") end
function queries.hlen(key) return db.read(key, HASH):len() end
function queries.hkeys(key) return db.read(key, HASH):keys() end
function queries.hvals(key) return reply.column(db.read(key, HASH):range(), 2) end
function queries.hgetall(key) return { map = db.read(key, HASH):range() } end

function queries.hmget(key, field, ...)
  local hash, list = db.read(key, HASH), { field, ... }
  for i, name in ipairs(list) do list[i] = hash:get(name) or json.null end
  return list
end

function queries.hrandfield(key, ...)
  local count, options = parse.integer(... or "1"), parse.options({ ... }, { withvalues = 0 }, 2)
  local rows = db.sample(db.read(key, HASH), count)
  if not ... then return rows[1] and rows[1][1] end
  return options.withvalues and { pairs = rows } or reply.column(rows, 1)
end
