-- Lists. The pops are in pops.lua.

local db, parse, reply = require "db", require "parse", require "reply"
local sequence = require "sequence"
local commands, queries, open, notify = db.commands, db.queries, sequence.open, db.notify
local push_one, notifying = sequence.push_one, db.notifying

for name, right in pairs { lpush = false, rpush = true } do
  local function push(key, element, ...)
    local n = ... and sequence.push(key, right, { element, ... }) or push_one(key, right, element)
    if notifying:get() then notify("l", name, key) end
    return n
  end
  commands[name] = push
  commands[name .. "x"] = function(key, element, ...)
    return db.keys:has(key) and push(key, element, ...) or 0
  end
end

function queries.llen(key)
  local list = open(key)
  return list and list:len() or 0
end

function queries.lrange(key, start, stop)
  local list = open(key)
  local span = parse.span(start, stop, list and list:len() or 0)
  return list and list:slice(span.skip, span.limit) or {}
end

-- index_in reads an index, which counts from the end if it is negative. It returns nil outside.
local function index_in(list, text)
  local i, n = parse.integer(text), list:len()
  return i >= -n and i < n and i % n or nil
end

function queries.lindex(key, index)
  local list = open(key)
  local i = list and index_in(list, index)
  return i and list:slice(i, 1)[1]
end

function commands.lset(key, index, element)
  local list = open(key) or fail("err", "no such key")
  list:set(index_in(list, index) or fail("err", "index out of range"), element)
  sequence.close(key, list, "lset")
  return reply.OK
end

function commands.ltrim(key, start, stop)
  local list = open(key)
  local n = list and list:len() or 0
  local kept = parse.span(start, stop, n)
  if list then
    list:trim(true, n - kept.skip - kept.limit)
    list:trim(false, kept.skip)
    sequence.close(key, list, "ltrim")
  end
  return reply.OK
end

local PAGE = 64

-- find returns the indexes of an element among `within` items from one end, at most `most`.
local function find(list, element, reverse, most, within)
  local found, n = {}, list and list:len() or 0
  within = math.min(n, within or n)
  for skip = 0, within - 1, PAGE do
    local limit = math.min(PAGE, within - skip)
    local first = reverse and n - skip - limit or skip
    local page = list:slice(first, limit)
    for i = reverse and limit or 1, reverse and 1 or limit, reverse and -1 or 1 do
      if page[i] == element then
        found[#found + 1] = first + i - 1
        if #found == most then return found end
      end
    end
  end
  return found
end

function commands.lrem(key, count, element)
  count = parse.integer(count)
  local list = open(key)
  local n = list and list:remove(element, count < 0, count == 0 and math.huge or math.abs(count)) or 0
  if n > 0 then sequence.close(key, list, "lrem") end
  return n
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
  local list, first, indexes = open(key), math.abs(rank), {}
  local found = find(list, element, rank < 0, count > 0 and first + count - 1, maxlen > 0 and maxlen)
  for i = first, #found do indexes[#indexes + 1] = found[i] end
  return options.count and indexes or indexes[1]
end

function commands.linsert(key, where, pivot, element)
  local step, list = parse.choice(where, { before = 0, after = 1 }), open(key)
  local index = find(list, pivot, false, 1)[1]
  if not index then return list and -1 or 0 end
  index = index + step
  if index == 0 or index == list:len() then
    list:push(index > 0, { element })
  else
    list:insert(index, element)
  end
  sequence.close(key, list, "linsert")
  return list:len()
end
