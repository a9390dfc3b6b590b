-- Commands that take from an end of a list or a sorted set, and their blocking forms.

local db, parse, reply = require "db", require "parse", require "reply"
local sequence = require "sequence"
local commands, LIST, ZSET = db.commands, db.LIST, db.ZSET

local ENDS = { [LIST] = { left = false, right = true }, [ZSET] = { min = false, max = true } }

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
  local rows = map:range { by = "value", reverse = reverse, limit = count }
  for _, row in ipairs(rows) do map:delete(row[1]) end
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

-- block ends the command, which is called again when one of the keys is created. It returns only
-- when the time is up.
local function block(keys, kind, ms)
  local topics = {}
  for i, key in ipairs(keys) do topics[i] = db.topic(key, kind) end
  wait(topics, ms)
  return reply.NO_ARRAY
end

local function blocking_pop(kind, reverse)
  return function(key1, key_or_timeout, ...)
    local keys = { key1, key_or_timeout, ... }
    local ms = milliseconds(table.remove(keys))
    local rows, key = take(keys, kind, reverse, 1)
    if not rows then return block(keys, kind, ms) end
    return kind == LIST and { key, rows[1] } or { key, unpack(rows[1]) }
  end
end

for name, reverse in pairs { lpop = false, rpop = true } do
  commands["b" .. name] = blocking_pop(LIST, reverse)
  commands[name] = function(key, ...)
    local count, extra = ...
    if extra then parse.wrong_count(name) end
    local items = take_items(key, reverse, count and parse.count(count, 0) or 1)
    if not count then return items and items[1] end
    return items or reply.NO_ARRAY
  end
end

for name, reverse in pairs { zpopmin = false, zpopmax = true } do
  commands["b" .. name] = blocking_pop(ZSET, reverse)
  commands[name] = function(key, ...)
    local count = parse.optional(...)
    local rows = take_members(key, reverse, parse.count(count or "1", 0)) or {}
    return count and { pairs = rows } or rows[1] or {}
  end
end

-- pop_many is LMPOP or ZMPOP. If no key exists, it returns nil and the keys.
local function pop_many(kind, numkeys, args)
  local n = parse.count(numkeys, 1, "numkeys should be greater than 0")
  local keys, reverse = parse.head(args, n), parse.choice(args[n + 1], ENDS[kind])
  local count = parse.options(args, { count = 1 }, n + 2).count or "1"
  if #args > n + 3 then parse.syntax_error() end
  local rows, key = take(keys, kind, reverse, parse.count(count, 1, "count should be greater than 0"))
  return rows and { key, rows }, keys
end

for name, kind in pairs { lmpop = LIST, zmpop = ZSET } do
  commands[name] = function(numkeys, key1, key_or_end, ...)
    return pop_many(kind, numkeys, { key1, key_or_end, ... }) or reply.NO_ARRAY
  end
  commands["b" .. name] = function(timeout, numkeys, key1, key_or_end, ...)
    local popped, keys = pop_many(kind, numkeys, { key1, key_or_end, ... })
    local ms = milliseconds(timeout)
    return popped or block(keys, kind, ms)
  end
end

function commands.lmove(source, destination, from, to)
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

function commands.blmove(source, destination, from, to, timeout)
  local ms = milliseconds(timeout)
  return commands.lmove(source, destination, from, to) or block({ source }, LIST, ms)
end

function commands.rpoplpush(source, destination)
  return commands.lmove(source, destination, "right", "left")
end

function commands.brpoplpush(source, destination, timeout)
  return commands.blmove(source, destination, "right", "left", timeout)
end
