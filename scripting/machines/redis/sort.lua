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
  if not field then return db.text(value, key) end
  return db.kind_of(value) == db.HASH and db.queries.hget(key, field) or nil
end

local function elements(key, reverse)
  local kind = db.kind(key)
  if kind == db.LIST then return reverse and sequence.reversed(sequence.all(key)) or sequence.all(key) end
  local map = db.read(key, kind == db.ZSET and kind or db.SET)
  return reply.column(map:range { by = kind == db.ZSET and "value" or "key", reverse = reverse }, 1)
end

-- order sorts by weight, and then by element. table.sort is far faster without a function.
local function order(list, options)
  local by, is_text, weights, elements_of = options.by, options.alpha, {}, {}
  for i = 1, #list do
    local element = list[i]
    local weight = not by and element or lookup(by, element) or ""
    if not is_text then
      weight = weight == "" and 0 or parse.float(weight, "One or more scores can't be converted into double") + 0
    end
    local others = elements_of[weight]
    if not others then
      weights[#weights + 1], elements_of[weight] = weight, element
    elseif type(others) == "string" then
      elements_of[weight] = { others, element }
    else
      others[#others + 1] = element
    end
  end
  table.sort(weights)
  local n = 0
  for i = 1, #weights do
    local some = elements_of[weights[i]]
    if type(some) == "string" then
      n = n + 1
      list[n] = some
    else
      table.sort(some)
      for j = 1, #some do list[n + j] = some[j] end
      n = n + #some
    end
  end
  if options.desc then sequence.reversed(list) end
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
