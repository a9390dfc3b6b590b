-- Commands that take from an end of a list or a sorted set, and their blocking forms.

local db, parse, reply = require "db", require "parse", require "reply"
local blocking, sequence = require "blocking", require "sequence"
local commands, LIST, ZSET = db.commands, db.LIST, db.ZSET
local exempt, MANY = state.exempt, require("names").MANY

local ENDS = { [LIST] = { left = false, right = true }, [ZSET] = { min = false, max = true } }

local TYPES = { [LIST] = "list", [ZSET] = "zset" }
local POPS = { [false] = "lpop", [true] = "rpop" }

local function take_items(key, reverse, count)
  local list = sequence.open(key)
  local items = list and list:pop(reverse, count)
  if list and count > 0 then sequence.close(key, list, POPS[reverse]) end
  return items
end

local function take_members(key, reverse, count)
  local map = db.read(key, ZSET)
  if map == db.empty then return nil end
  local range = { by = "value", reverse = reverse, limit = count }
  local rows = map:range(range)
  if #rows >= MANY then
    map:remove(range)
  else
    for _, row in ipairs(rows) do map:delete(row[1]) end
  end
  if count > 0 then db.prune(key, ZSET, map, reverse and "zpopmax" or "zpopmin") end
  return reply.doubles(rows)
end

-- take removes up to count elements from the first of some keys that exists. It returns the items,
-- or each {member, score}, and that key; or nil.
local function take(keys, kind, reverse, count)
  for _, key in ipairs(keys) do
    local taken = (kind == LIST and take_items or take_members)(key, reverse, count)
    if taken then return taken, key end
  end
end

-- milliseconds reads a timeout in seconds. It returns nil for 0, which is no limit.
local function milliseconds(timeout)
  local ms = math.ceil(parse.float(timeout, "timeout is not a float or out of range") * 1000)
  if ms < 0 then fail("err", "timeout is negative") end
  if ms >= 2 ^ 63 then fail("err", "timeout is out of range") end
  return ms > 0 and math.min(ms, 2 ^ 53) or nil
end

-- pop returns the reply of a pop from the first of some keys that exists, or nil. Without a count,
-- the element is not in an array of its own.
local function pop(keys, how)
  local rows, key = take(keys, how.kind, how.reverse, how.count or 1)
  if not rows then return nil end
  if how.count then return { key, rows } end
  return how.kind == LIST and { key, rows[1] } or { key, unpack(rows[1]) }
end

-- pop_or_need is pop for a blocking command.
local function pop_or_need(keys, how, ms)
  local popped = pop(keys, how)
  if popped then return popped end
  return nil, { way = "pop", type = TYPES[how.kind], keys = keys, ms = ms, how = how }
end

-- put_back undoes the pop of items, or of each {member, score}, from a key that would have expired
-- at a time. A member that was added again keeps its new score.
local function put_back(key, kind, reverse, rows, expiry)
  local is_new = not db.keys:has(key)
  for i = #rows, 1, -1 do
    if kind == LIST then
      commands[reverse and "rpush" or "lpush"](key, rows[i])
    else
      commands.zadd(key, "nx", reply.score(rows[i][2].double), rows[i][1])
    end
  end
  if is_new and expiry then db.expire(key, expiry) end
end

blocking.ways.pop = {
  drains = true,
  try = function(need, i)
    local key = need.keys[i]
    if db.kind(key) ~= need.how.kind then return nil end
    local note = { how = need.how, expiry = db.keys:expires(key) }
    return pop({ key }, need.how), note
  end,
  undo = function(note, popped)
    local how = note.how
    local rows = how.count and popped[2] or { how.kind == LIST and popped[2] or { popped[2], popped[3] } }
    put_back(popped[1], how.kind, how.reverse, rows, note.expiry)
  end,
}

local function blocking_pop(kind, reverse)
  local function run(args)
    return pop_or_need(parse.head(args, #args - 1), { kind = kind, reverse = reverse },
      milliseconds(args[#args]))
  end
  return function(key1, key_or_timeout, ...) return blocking.call(run, key1, key_or_timeout, ...) end
end

for name, reverse in pairs { lpop = false, rpop = true } do
  blocking.commands["b" .. name] = blocking_pop(LIST, reverse)
  commands[name] = function(key, ...)
    local count, extra = ...
    if extra then parse.wrong_count(name) end
    local item = not count and sequence.pop_one(key, reverse)
    if item then
      db.notify("l", name, key)
      return item
    end
    local items = take_items(key, reverse, count and parse.count(count, 0) or 1)
    if not count then return items and items[1] end
    return items or reply.NO_ARRAY
  end
end

for name, reverse in pairs { zpopmin = false, zpopmax = true } do
  blocking.commands["b" .. name] = blocking_pop(ZSET, reverse)
  commands[name] = function(key, ...)
    local count = parse.optional(...)
    local rows = take_members(key, reverse, parse.count(count or "1", 0)) or {}
    return count and { pairs = rows } or rows[1] or {}
  end
end

-- parse_many reads the arguments of LMPOP or ZMPOP from args[at] on. It returns those of pop.
local function parse_many(kind, args, at)
  local n, keys = parse.count(args[at], 1, "numkeys should be greater than 0"), {}
  local reverse = parse.choice(args[at + n + 1], ENDS[kind])
  for i = 1, n do keys[i] = args[at + i] end
  local count = parse.options(args, { count = 1 }, at + n + 2).count or "1"
  if #args > at + n + 3 then parse.syntax_error() end
  count = parse.count(count, 1, "count should be greater than 0")
  return keys, { kind = kind, reverse = reverse, count = count }
end

for name, kind in pairs { lmpop = LIST, zmpop = ZSET } do
  commands[name] = function(numkeys, key1, key_or_end, ...)
    return pop(parse_many(kind, { numkeys, key1, key_or_end, ... }, 1)) or reply.NO_ARRAY
  end
  local function run(args)
    local keys, how = parse_many(kind, args, 2)
    return pop_or_need(keys, how, milliseconds(args[1]))
  end
  blocking.commands["b" .. name] = function(timeout, numkeys, key1, key_or_end, ...)
    return blocking.call(run, timeout, numkeys, key1, key_or_end, ...)
  end
end

local function lmove(source, destination, from, to)
  from, to = parse.choice(from, ENDS[LIST]), parse.choice(to, ENDS[LIST])
  local list = sequence.open(source)
  if not list then return nil end
  local item = list:pop(from, 1)[1]
  if source == destination then
    list:push(to, { item })
  else
    sequence.push_one(destination, to, item) -- if it fails, the pop is undone
  end
  db.notify("l", to and "rpush" or "lpush", destination)
  sequence.close(source, list, POPS[from])
  return item
end

-- Workers take their jobs by a move, so it passes at the size limit.
function commands.lmove(source, destination, from, to) return exempt(lmove, source, destination, from, to) end

function commands.rpoplpush(source, destination)
  return commands.lmove(source, destination, "right", "left")
end

local function move_or_need(source, destination, from, to, timeout)
  local ms = milliseconds(timeout)
  local item = commands.lmove(source, destination, from, to)
  if item then return item end
  return nil, { way = "move", type = "list", keys = { source }, ms = ms, how = { destination, from, to } }
end

blocking.ways.move = {
  drains = true,
  try = function(need)
    local source = need.keys[1]
    if db.kind(source) ~= LIST then return nil end
    local note = { source = source, how = need.how, expiry = db.keys:expires(source) }
    return commands.lmove(source, unpack(need.how)), note
  end,
  undo = function(note, item) -- unless another client has taken the item from the destination
    local destination, from, to = unpack(note.how)
    if db.kind(destination) ~= LIST or db.kind(note.source) and db.kind(note.source) ~= LIST then return end
    if commands.lrem(destination, parse.choice(to, ENDS[LIST]) and "-1" or "1", item) == 1 then
      put_back(note.source, LIST, parse.choice(from, ENDS[LIST]), { item }, note.expiry)
    end
  end,
}

local function blmove(args) return move_or_need(unpack(args)) end
local function brpoplpush(args) return move_or_need(args[1], args[2], "right", "left", args[3]) end

function blocking.commands.blmove(source, destination, from, to, timeout)
  return blocking.call(blmove, source, destination, from, to, timeout)
end

function blocking.commands.brpoplpush(source, destination, timeout)
  return blocking.call(brpoplpush, source, destination, timeout)
end
