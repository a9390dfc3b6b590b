-- Sorted sets: maps from members to scores, with a second order by score.

local db, parse, reply = require "db", require "parse", require "reply"
local commands, queries, ZSET, notify = db.commands, db.queries, db.ZSET, db.notify
local notifying = db.notifying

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

function commands.zadd(key, score, member, ...)
  local x = not ... and tonumber(score)
  if x and x - x == 0 and score:byte(1) > 32 and score:byte(-1) > 32 then -- the usual call
    local zset = db.write(key, ZSET, #member)
    local old = zset:get(member)
    if x ~= old then
      zset:set(member, x)
      if notifying:get() then notify("z", "zadd", key) end
    end
    return old and 0 or 1
  end
  local args, added, changed = { score, member, ... }, 0, 0
  local f, first = flags(args)
  for i = first, #args, 2 do args[i] = parse.float(args[i]) end
  local zset, new, old = (f.xx and db.read or db.write)(key, ZSET, db.longest(args, first + 1, 2))
  for i = first, #args, 2 do
    new, old = add(zset, args[i + 1], args[i], f)
    if new and not old then added = added + 1 end
    if new ~= old then changed = changed + 1 end
  end
  if changed > 0 then notify("z", f.incr and "zincr" or "zadd", key) end
  if f.incr then return new and { double = new } end
  return f.ch and changed or added
end

function commands.zincrby(key, increment, member)
  return commands.zadd(key, "incr", increment, member)
end

function commands.zrem(key, member, ...) return db.remove(key, ZSET, { member, ... }, "zrem") end
function queries.zcard(key) return db.read(key, ZSET):len() end

function queries.zscore(key, member)
  local score = db.read(key, ZSET, #member):get(member)
  return score and { double = score }
end

function queries.zmscore(key, member, ...)
  local list = { member, ... }
  for i, name in ipairs(list) do list[i] = queries.zscore(key, name) or json.null end
  return list
end

for name, reverse in pairs { zrank = false, zrevrank = true } do
  queries[name] = function(key, member)
    local rank = db.read(key, ZSET, #member):rank(member, { by = "value", reverse = reverse })
    return rank and rank - 1
  end
end

function queries.zrandmember(key, ...)
  local count, options = parse.integer(... or "1"), parse.options({ ... }, { withscores = 0 }, 2)
  local members = reply.members(db.sample(db.read(key, ZSET), count), options.withscores)
  return ... and members or members[1]
end
