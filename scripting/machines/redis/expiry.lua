-- Times to live. The map removes a key when it is due, so no other command looks at the clock.

local db, parse = require "db", require "parse"
local commands, queries, keys = db.commands, db.queries, db.keys

local CONDITIONS = { nx = true, xx = true, gt = true, lt = true }

local function conditions(words)
  local c = {}
  for _, word in ipairs(words) do
    c[word:lower()] = CONDITIONS[word:lower()] or fail("err", "Unsupported option " .. word)
  end
  if c.nx and (c.xx or c.gt or c.lt) then
    fail("err", "NX and XX, GT or LT options at the same time are not compatible")
  end
  if c.gt and c.lt then fail("err", "GT and LT options at the same time are not compatible") end
  return c
end

for name, unit in pairs { expire = "ex", pexpire = "px", expireat = "exat", pexpireat = "pxat" } do
  commands[name] = function(key, time, ...)
    local c, at, old = conditions { ... }, parse.deadline(name, unit, time, true), keys:expires(key)
    if c.nx and old or c.xx and not old then return false end
    old = old or math.huge
    if c.gt and at <= old or c.lt and at >= old then return false end
    return db.expire(key, at)
  end
end

function commands.persist(key)
  if not keys:expires(key) then return false end
  keys:expire(key, nil)
  db.notify("g", "persist", key)
  return true
end

-- left returns the time from `since` until a key expires, in units of so many milliseconds.
local function left(key, since, unit)
  local at = keys:expires(key)
  if not at then return keys:has(key) and -1 or -2 end
  return math.floor(math.max(at - since, 0) / unit + 0.5)
end

function queries.ttl(key) return left(key, ctx.now(), 1000) end
function queries.pttl(key) return left(key, ctx.now(), 1) end
function queries.expiretime(key) return left(key, 0, 1000) end
function queries.pexpiretime(key) return left(key, 0, 1) end

function queries.time()
  local now = ctx.now()
  return { tostring(math.floor(now / 1000)), tostring(now % 1000 * 1000) }
end
