-- Unions, intersections and differences of sorted sets. A member of a plain set has the score 1.

local db, parse, reply = require "db", require "parse", require "reply"
local operations = require "sets"

local function defined(x) return x == x and x or 0 end -- inf * 0 and inf - inf count as 0

local AGGREGATES = { min = math.min, max = math.max, sum = function(a, b) return defined(a + b) end }

-- inputs returns the maps of the first numkeys of args.
local function inputs(command, numkeys, args)
  local n = parse.integer(numkeys)
  if n < 1 then fail("err", "at least 1 input key is needed for '" .. command .. "' command") end
  local maps = parse.head(args, n)
  local length = db.longest_in(maps)
  for i, key in ipairs(maps) do
    maps[i] = db.read(key, db.kind(key) == db.SET and db.SET or db.ZSET, length)
  end
  return maps
end

local function total(member, maps, weights, aggregate)
  local sum
  for i, map in ipairs(maps) do
    local score = map:get(member)
    if score then
      score = defined((score == true and 1 or score) * (weights[i] or 1))
      sum = sum and aggregate(sum, score) or score
    end
  end
  return sum
end

-- combine returns the rows of an operation in any order, and the options.
local function combine(name, suffix, numkeys, args)
  local maps, known = inputs("z" .. name .. suffix, numkeys, args), { withscores = suffix == "" and 0 }
  if name ~= "diff" then known.weights, known.aggregate = #maps, 1 end
  local options = parse.options(args, known, #maps + 1)
  local aggregate = parse.choice(options.aggregate or "sum", AGGREGATES)
  local weights = type(options.weights) == "table" and options.weights or { options.weights }
  for i, text in ipairs(weights) do weights[i] = parse.float(text, "weight value is not a float") end
  local rows = operations[name](maps)
  for _, row in ipairs(rows) do row[2] = total(row[1], maps, weights, aggregate) end
  return rows, options
end

for name in pairs(operations) do
  db.queries["z" .. name] = function(numkeys, key1, ...)
    local rows, options = combine(name, "", numkeys, { key1, ... })
    table.sort(rows, function(a, b) return a[2] < b[2] or a[2] == b[2] and a[1] < b[1] end)
    return reply.members(rows, options.withscores)
  end
  db.commands["z" .. name .. "store"] = function(destination, numkeys, key1, ...)
    local rows = combine(name, "store", numkeys, { key1, ... })
    return db.store(destination, db.ZSET, rows, "z" .. name .. "store")
  end
end

function db.queries.zintercard(numkeys, key1, ...)
  local args = { key1, ... }
  local maps = inputs("zintercard", numkeys, args)
  local limit = parse.options(args, { limit = 1 }, #maps + 1).limit or "0"
  return #operations.inter(maps, parse.count(limit, 0, "LIMIT can't be negative"))
end
