-- Sets.

local db, parse, reply = require "db", require "parse", require "reply"
local commands, queries, SET, names = db.commands, db.queries, db.SET, require "names"

function commands.sadd(key, member, ...)
  local list = { member, ... }
  local set, added = db.write(key, SET, db.longest(list)), 0
  for _, name in ipairs(list) do
    if not set:has(name) then
      set:set(name, true)
      added = added + 1
    end
  end
  if added > 0 then db.notify("s", "sadd", key) end
  return added
end

function commands.srem(key, member, ...) return db.remove(key, SET, { member, ... }, "srem") end

function commands.smove(source, destination, member)
  if not db.keys:has(source) then return false end
  local found = db.read(source, SET, #member):has(member)
  db.read(destination, SET) -- checks its type
  if found and source ~= destination then
    commands.srem(source, member)
    state.exempt(commands.sadd, destination, member)
  end
  return found
end

function queries.scard(key) return db.read(key, SET):len() end
function queries.smembers(key) return { set = db.read(key, SET):keys() } end
function queries.sismember(key, member) return db.read(key, SET, #member):has(member) end

function queries.smismember(key, member, ...)
  local list = { member, ... }
  local set = db.read(key, SET, db.longest(list))
  for i = 1, #list do list[i] = set:has(list[i]) end
  return list
end

function queries.srandmember(key, ...)
  local count = parse.integer(parse.optional(...) or "1")
  local members = reply.column(db.sample(db.read(key, SET), count), 1)
  return ... and members or members[1]
end

-- pop_many removes members that follow each other in the order of their hashes, from a random one
-- on, and returns them.
local function pop_many(key, count)
  local map = db.elements[SET]:of(names.of(key))
  local range = { by = "scan", skip = ctx.random(map:len()) - 1, limit = count }
  local members = map:keys(range)
  map:remove(range)
  range.skip, range.limit = 0, count - #members
  local n = #members
  for i, member in ipairs(map:keys(range)) do members[n + i] = member end
  map:remove(range)
  if db.keys:get(key) ~= SET then -- some are the names of long members
    local texts = db.texts:of(names.of(key))
    for i, name in ipairs(members) do
      local text = texts:get(name)
      if text then
        members[i] = text
        texts:delete(name)
      end
    end
  end
  db.prune(key, SET, map, "spop")
  return members
end

function commands.spop(key, ...)
  local count = parse.count(parse.optional(...) or "1", 0)
  if count >= names.MANY and db.exists(key, SET) then
    return { set = pop_many(key, math.min(count, 2 ^ 53)) }
  end
  local members = reply.column(db.sample(db.read(key, SET), count), 1)
  db.remove(key, SET, members, "spop")
  return ... and { set = members } or members[1]
end

-- filter returns the rows of the first map for which has() is `wanted` in all others.
local function filter(maps, wanted, limit)
  local rows = {}
  for member, value in maps[1]:pairs() do
    local i = 2
    while maps[i] and maps[i]:has(member) == wanted do i = i + 1 end
    if not maps[i] then
      rows[#rows + 1] = { member, value }
      if #rows == limit then break end
    end
  end
  return rows
end

-- The operations take a list of maps and return rows. Sorted sets use them too.
local operations = {}

function operations.diff(maps) return filter(maps, false) end

function operations.inter(maps, limit)
  maps = parse.head(maps, #maps)
  table.sort(maps, function(a, b) return a:len() < b:len() end)
  return filter(maps, true, limit)
end

function operations.union(maps)
  local rows, seen = {}, {}
  for _, map in ipairs(maps) do
    for member, value in map:pairs() do
      if not seen[member] then rows[#rows + 1], seen[member] = { member, value }, true end
    end
  end
  return rows
end

local function read_all(keys)
  local length = db.longest_in(keys)
  for i, key in ipairs(keys) do keys[i] = db.read(key, SET, length) end
  return keys
end

for name, operation in pairs(operations) do
  queries["s" .. name] = function(key1, ...)
    return { set = reply.column(operation(read_all { key1, ... }), 1) }
  end
  commands["s" .. name .. "store"] = function(destination, key1, ...)
    return db.store(destination, SET, operation(read_all { key1, ... }), "s" .. name .. "store")
  end
end

function queries.sintercard(numkeys, key1, ...)
  local n, args = parse.count(numkeys, 1, "numkeys should be greater than 0"), { key1, ... }
  if n > #args then fail("err", "Number of keys can't be greater than number of args") end
  local limit = parse.options(args, { limit = 1 }, n + 1).limit or "0"
  limit = parse.count(limit, 0, "LIMIT can't be negative")
  return #operations.inter(read_all(parse.head(args, n)), limit)
end

return operations
