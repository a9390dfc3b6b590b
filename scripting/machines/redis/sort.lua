-- SORT.

local db, parse, reply = require "db", require "parse", require "reply"
local sequence = require "sequence"

local OPTIONS = { asc = 0, desc = 0, alpha = 0, by = 1, get = 1, store = 1, limit = 2 }

-- lookup returns what a pattern like weight_* or user_*->name names for an element, or nil.
local function lookup(pattern, element)
  if pattern == "#" then return element end
  local before, after = pattern:match("^(.-)%*(.*)$")
  if not before then return nil end
  local rest, field = after:match("^(.-)%->(.+)$")
  local key = before .. element .. (rest or after)
  local value = db.keys:get(key)
  if not field then return db.text(value) end
  return db.kind_of(value) == db.HASH and db.queries.hget(key, field) or nil
end

local function elements(key, reverse)
  local kind = db.kind(key)
  if kind == db.LIST then return reverse and sequence.reversed(sequence.all(key)) or sequence.all(key) end
  local map = db.read(key, kind == db.ZSET and kind or db.SET)
  return reply.column(map:range { by = kind == db.ZSET and "value" or "key", reverse = reverse }, 1)
end

local function order(list, options)
  local weights = {}
  for _, element in ipairs(list) do
    local weight = lookup(options.by or "#", element) or ""
    weights[element] = options.alpha and weight or weight == "" and 0
      or parse.float(weight, "One or more scores can't be converted into double")
  end
  table.sort(list, function(a, b)
    if options.desc then a, b = b, a end
    if weights[a] == weights[b] then return a < b end
    return weights[a] < weights[b]
  end)
end

-- patterns returns the values of GET, which may be given several times.
local function patterns(args)
  local found, i = {}, 1
  while args[i] do
    if args[i]:lower() == "get" then found[#found + 1] = args[i + 1] end
    i = i + 1 + OPTIONS[args[i]:lower()]
  end
  return found[1] and found or { "#" }
end

function db.commands.sort(key, ...)
  local options, gets = parse.options({ ... }, OPTIONS), patterns { ... }
  local limit = options.limit or { "0", "-1" }
  local skip, count = math.max(parse.integer(limit[1]), 0), parse.integer(limit[2])
  local list, result = elements(key, options.desc), {}
  if not options.by or options.by:find("*", 1, true) then order(list, options) end
  for i = skip + 1, count < 0 and #list or math.min(skip + count, #list) do
    for _, pattern in ipairs(gets) do
      result[#result + 1] = lookup(pattern, list[i]) or options.store and "" or json.null
    end
  end
  if not options.store then return result end
  if #result == 0 then
    db.delete(options.store)
    return 0
  end
  local is_new = not db.keys:delete(options.store)
  db.keys:set(options.store, db.LIST)
  sequence.push(options.store, true, result)
  db.announce(options.store, db.LIST)
  db.notify("l", "sortstore", options.store, is_new)
  return #result
end

function db.queries.sort_ro(key, ...)
  if parse.options({ ... }, OPTIONS).store then parse.syntax_error() end
  return db.commands.sort(key, ...)
end
