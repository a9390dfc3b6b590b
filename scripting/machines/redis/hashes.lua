-- Hashes. HINCRBY is in counters.lua.

local db, parse, reply = require "db", require "parse", require "reply"
local names, packed = require "names", require "packed"
local commands, queries, HASH, notify = db.commands, db.queries, db.HASH, db.notify
local rows, name_of, fields, MAX = names.rows, names.of, db.elements[HASH], names.MAX
local notifying = db.notifying

-- packed_text returns the text for the value of a row if that is a packed hash, or may become one.
local function packed_text(found)
  if found == nil then return packed.EMPTY end
  return type(found) == "table" and found[2]
end

local function save(key, name, text)
  rows:set(name, { HASH, text })
  if #name == MAX then names.label(name, key) end
end

-- set sets one field. It returns 1 if that is new, and otherwise 0.
local function set(key, field, value, event)
  local name = name_of(key)
  local found = rows:get(name)
  local text, added = found ~= HASH and packed_text(found)
  if text then text, added = packed.set(text, field, value) end
  if text then
    save(key, name, text)
  else
    local map = found == HASH and #field <= MAX and fields:of(name) or db.write(key, HASH, #field)
    added = map:has(field) and 0 or 1
    map:set(field, value)
  end
  if notifying:get() then notify("h", event, key, text and not found) end
  return added
end

-- set_packed sets fields and returns how many are new, or nil if the hash cannot be packed.
local function set_packed(key, args)
  local name, total = name_of(key), 0
  local found = rows:get(name)
  local text, added = packed_text(found), nil
  for i = 1, #args, 2 do
    if text then text, added = packed.set(text, args[i], args[i + 1]) end
    if not text then return nil end
    total = total + added
  end
  save(key, name, text)
  notify("h", "hset", key, not found)
  return total
end

function commands.hset(key, field, value, ...)
  if not ... then return set(key, field, value, "hset") end
  local args = { field, value, ... }
  if #args % 2 == 1 then parse.wrong_count("hset") end
  local added = set_packed(key, args)
  if added then return added end
  local hash = db.write(key, HASH, db.longest(args, 1, 2))
  added = 0
  for i = 1, #args, 2 do
    if not hash:has(args[i]) then added = added + 1 end
    hash:set(args[i], args[i + 1])
  end
  notify("h", "hset", key)
  return added
end

function commands.hmset(key, field, value, ...)
  if select("#", ...) % 2 == 1 then parse.wrong_count("hmset") end
  commands.hset(key, field, value, ...)
  return reply.OK
end

function commands.hsetnx(key, field, value)
  return queries.hexists(key, field) and 0 or set(key, field, value, "hset")
end

function commands.hdel(key, field, ...)
  local name, n = name_of(key), 0
  local text = packed_text(rows:get(name))
  if not text then return db.remove(key, HASH, { field, ... }, "hdel") end
  for _, each in ipairs { field, ... } do
    local rest = packed.delete(text, each)
    if rest then text, n = rest, n + 1 end
  end
  if n == 0 then return 0 end
  notify("h", "hdel", key)
  if text == packed.EMPTY then db.delete(key) else save(key, name, text) end
  return n
end

function queries.hget(key, field) return db.read(key, HASH, #field):get(field) end
function queries.hexists(key, field) return db.read(key, HASH, #field):has(field) end
function queries.hstrlen(key, field) return #(queries.hget(key, field) or "") end
function queries.hlen(key) return db.read(key, HASH):len() end
function queries.hkeys(key) return db.read(key, HASH):keys() end
function queries.hvals(key) return reply.column(db.read(key, HASH):range(), 2) end
function queries.hgetall(key) return { map = db.read(key, HASH):range() } end

function queries.hmget(key, field, ...)
  local list = { field, ... }
  local hash = db.read(key, HASH, db.longest(list))
  for i, name in ipairs(list) do list[i] = hash:get(name) or json.null end
  return list
end

function queries.hrandfield(key, ...)
  local count, options = parse.integer(... or "1"), parse.options({ ... }, { withvalues = 0 }, 2)
  local list = db.sample(db.read(key, HASH), count)
  if not ... then return list[1] and list[1][1] end
  return options.withvalues and { pairs = list } or reply.column(list, 1)
end

return { set = set }
