-- Sorted sets: maps from members to scores, with a second order by score.

local db, parse, reply = require "db", require "parse", require "reply"
local commands, queries, ZSET = db.commands, db.queries, db.ZSET

local FLAGS = { nx = true, xx = true, gt = true, lt = true, ch = true, incr = true }

-- flags reads the options of ZADD, and returns them with the place of the first score.
local function flags(args)
  local f, i = {}, 1
  while args[i] and FLAGS[args[i]:lower()] do
    f[args[i]:lower()] = true
    i = i + 1
  end
  if i > #args or (#args - i) % 2 == 0 then parse.syntax_error() end
  if f.nx and f.xx then fail("err", "XX and NX options at the same time are not compatible") end
  if f.nx and (f.gt or f.lt) or f.gt and f.lt then
    fail("err", "GT, LT, and/or NX options at the same time are not compatible")
  end
  if f.incr and #args > i + 1 then
    fail("err", "INCR option supports a single increment-element pair")
  end
  return f, i
end

-- add returns the new and the old score of a member, or nil if the flags keep it as it is.
local function add(zset, member, score, f)
  local old = zset:get(member)
  if old and f.nx or not old and f.xx then return nil end
  if old and f.incr then score = old + score end
  if score ~= score then fail("err", "resulting score is not a number (NaN)") end
  if old and (f.gt and score <= old or f.lt and score >= old) then return nil end
  if score ~= old then zset:set(member, score) end
  return score, old
end

local NO_FLAGS = {}

function commands.zadd(key, score, member, ...)
  if not ... and not FLAGS[score:lower()] then -- the usual call needs no tables
    score = parse.float(score)
    local _, old = add(db.write(key, ZSET), member, score, NO_FLAGS)
    return old and 0 or 1
  end
  local args, n = { score, member, ... }, 0
  local f, first = flags(args)
  for i = first, #args, 2 do args[i] = parse.float(args[i]) end
  local zset = (f.xx and db.read or db.write)(key, ZSET)
  for i = first, #args, 2 do
    local new, old = add(zset, args[i + 1], args[i], f)
    if f.incr then return new and { double = new } end
    if new and (not old or f.ch and new ~= old) then n = n + 1 end
  end
  return n
end

function commands.zincrby(key, increment, member)
  return commands.zadd(key, "incr", increment, member)
end

function commands.zrem(key, member, ...) return db.remove(key, ZSET, { member, ... }) end
function queries.zcard(key) return db.read(key, ZSET):len() end

function queries.zscore(key, member)
  local score = db.read(key, ZSET):get(member)
  return score and { double = score }
end

function queries.zmscore(key, member, ...)
  local list = { member, ... }
  for i, name in ipairs(list) do list[i] = queries.zscore(key, name) or json.null end
  return list
end

for name, reverse in pairs { zrank = false, zrevrank = true } do
  queries[name] = function(key, member)
    local rank = db.read(key, ZSET):rank(member, { by = "value", reverse = reverse })
    return rank and rank - 1
  end
end

function queries.zrandmember(key, ...)
  local count, options = parse.integer(... or "1"), parse.options({ ... }, { withscores = 0 }, 2)
  local members = reply.members(db.sample(db.read(key, ZSET), count), options.withscores)
  return ... and members or members[1]
end
