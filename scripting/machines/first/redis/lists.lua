-- Lists: maps from integer positions to items. The pops are in pops.lua.

local db, parse, reply = require "db", require "parse", require "reply"
local commands, queries, LIST = db.commands, db.queries, db.LIST

-- Pushes leave a gap between positions, for LINSERT. A list that is never empty has room for
-- 2^53 / GAP pushes at each end.
local GAP = 256

-- push adds items at one end, and returns the new length.
local function push(key, right, items)
  local list = db.write(key, LIST)
  local position = right and list:last() or list:first() or 0
  for _, item in ipairs(items) do
    position = position + (right and GAP or -GAP)
    list:set(position, item)
  end
  return list:len()
end

for name, right in pairs { lpush = false, rpush = true } do
  commands[name] = function(key, element, ...) return push(key, right, { element, ... }) end
  commands[name .. "x"] = function(key, element, ...)
    return db.keys:has(key) and push(key, right, { element, ... }) or 0
  end
end

function queries.llen(key) return db.read(key, LIST):len() end

function queries.lrange(key, start, stop)
  local list = db.read(key, LIST)
  return reply.column(list:range(parse.span(start, stop, list:len())), 2)
end

-- at returns the position and the item at an index, or nil.
local function at(list, index)
  local i = parse.integer(index)
  return list:at(math.min(i < 0 and -i or i + 1, 2 ^ 53), { reverse = i < 0 })
end

function queries.lindex(key, index) return (select(2, at(db.read(key, LIST), index))) end

function commands.lset(key, index, element)
  local list = db.read(key, LIST)
  if list == db.empty then fail("err", "no such key") end
  list:set(at(list, index) or fail("err", "index out of range"), element)
  return reply.OK
end

function commands.ltrim(key, start, stop)
  local list = db.read(key, LIST)
  local kept = parse.span(start, stop, list:len())
  list:remove { skip = kept.skip + kept.limit }
  list:remove { limit = kept.skip }
  db.prune(key, list)
  return reply.OK
end

local PAGE = 64

-- find returns the positions of an element among `within` items from one end, at most `most`.
local function find(list, element, reverse, most, within)
  local found, n = {}, math.min(list:len(), within or math.huge)
  for skip = 0, n - 1, PAGE do
    local page = list:range { skip = skip, limit = math.min(PAGE, n - skip), reverse = reverse }
    for _, row in ipairs(page) do
      if row[2] == element then
        found[#found + 1] = row[1]
        if #found == most then return found end
      end
    end
  end
  return found
end

function commands.lrem(key, count, element)
  count = parse.integer(count)
  return db.remove(key, LIST, find(db.read(key, LIST), element, count < 0, math.abs(count)))
end

function queries.lpos(key, element, ...)
  local options = parse.options({ ... }, { rank = 1, count = 1, maxlen = 1 })
  local rank = parse.integer(options.rank or "1")
  if rank == 0 then
    fail("err", "RANK can't be zero: use 1 to start from the first match, 2 from the second ... "
      .. "or use negative to start from the end of the list")
  end
  if rank <= -2 ^ 63 then fail("err", "value is out of range") end
  local count = parse.count(options.count or "1", 0, "COUNT can't be negative")
  local maxlen = parse.count(options.maxlen or "0", 0, "MAXLEN can't be negative")
  local list, first, indexes = db.read(key, LIST), math.abs(rank), {}
  local found = find(list, element, rank < 0, count > 0 and first + count - 1, maxlen > 0 and maxlen)
  for i = first, #found do indexes[#indexes + 1] = list:rank(found[i]) - 1 end
  return options.count and indexes or indexes[1]
end

function commands.linsert(key, where, pivot, element)
  local step, list = parse.choice(where, { before = -1, after = 1 }), db.read(key, LIST)
  local position = find(list, pivot, false, 1)[1]
  if not position then return list == db.empty and 0 or -1 end
  local direction = { reverse = step < 0 }
  local neighbour = list:at(list:rank(position, direction) + 1, direction) or position + step * GAP
  position = position + step * math.ceil(math.abs(neighbour - position) / 2)
  while element do -- without a gap, items move on by one position until there is one
    local displaced = list:get(position)
    list:set(position, element)
    position, element = position + step, displaced
  end
  return list:len()
end

return { push = push }
