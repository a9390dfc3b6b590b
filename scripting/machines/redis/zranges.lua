-- Ranges of sorted sets: by rank, by score and by member.

local db, parse, reply = require "db", require "parse", require "reply"
local commands, queries, ZSET = db.commands, db.queries, db.ZSET

-- open returns the option for the ends that begin with a parenthesis.
local function open(min, max)
  local from, to = min:sub(1, 1) == "(", max:sub(1, 1) == "("
  return from and to and "both" or from and "from" or to and "to" or nil
end

local function score(text) return parse.float(text:match("^%(?(.*)"), "min or max is not a float") end

local function member(text)
  if text == "-" or text == "+" then return nil end
  return text:match("^[[(](.*)") or fail("err", "min or max not valid string range item")
end

-- These functions turn the ends of a range into options for range, count and remove.
local by = {}

function by.rank(start, stop, zset)
  local range = parse.span(start, stop, zset:len())
  range.by = "value"
  return range
end

function by.score(min, max)
  return { by = "value", from = score(min), to = score(max), open = open(min, max) }
end

function by.lex(min, max)
  local from, to, range = member(min), member(max), { skip = 0, open = open(min, max) }
  if from then range.from = from end
  if to then range.to = to end
  return (min == "+" or max == "-") and { to = "", open = "to" } or range
end

function queries.zcount(key, min, max) return db.read(key, ZSET):count(by.score(min, max)) end

function queries.zlexcount(key, min, max)
  return db.read(key, ZSET, math.max(#min, #max)):count(by.lex(min, max))
end

for name, range in pairs(by) do
  commands["zremrangeby" .. name] = function(key, min, max)
    local zset = db.read(key, ZSET, math.max(#min, #max))
    local n = zset:remove(range(min, max, zset))
    if n > 0 then db.prune(key, ZSET, zset, "zremrangeby" .. name) end
    return n
  end
end

-- rows returns what ZRANGE selects with these options.
local function rows(key, start, stop, o)
  local choose = o.byscore and by.score or o.bylex and by.lex or by.rank
  if o.byscore and o.bylex then parse.syntax_error() end
  if o.limit and choose == by.rank then
    fail("err", "syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX")
  end
  if o.withscores and o.bylex then
    fail("err", "syntax error, WITHSCORES not supported in combination with BYLEX")
  end
  if o.rev and choose ~= by.rank then start, stop = stop, start end
  local zset = db.read(key, ZSET, math.max(#start, #stop))
  local range = choose(start, stop, zset)
  range.reverse = o.rev
  if o.limit then
    local skip, limit = parse.integer(o.limit[1]), parse.integer(o.limit[2])
    if skip < 0 then return {} end
    range.skip, range.limit = math.min(skip, 2 ^ 53), limit >= 0 and math.min(limit, 2 ^ 53) or nil
  end
  return zset:range(range)
end

function queries.zrange(key, start, stop, ...)
  local o = parse.options({ ... }, { byscore = 0, bylex = 0, rev = 0, limit = 2, withscores = 0 })
  return reply.members(rows(key, start, stop, o), o.withscores)
end

function commands.zrangestore(destination, source, start, stop, ...)
  local o = parse.options({ ... }, { byscore = 0, bylex = 0, rev = 0, limit = 2 })
  return db.store(destination, ZSET, rows(source, start, stop, o), "zrangestore")
end

-- The older commands are ZRANGE with options.
for name, implied in pairs {
  zrevrange = { "rev" },
  zrangebyscore = { "byscore" }, zrevrangebyscore = { "byscore", "rev" },
  zrangebylex = { "bylex" }, zrevrangebylex = { "bylex", "rev" },
} do
  queries[name] = function(key, start, stop, ...)
    local o = parse.options({ ... }, { limit = 2, withscores = 0 })
    for _, option in ipairs(implied) do o[option] = true end
    return reply.members(rows(key, start, stop, o), o.withscores)
  end
end
