-- Numbers in strings and in the fields of hashes. They are stored as text.

local db, parse, hashes = require "db", require "parse", require "hashes"
local commands, queries, keys = db.commands, db.queries, db.keys
local rows, name_of, notifying = require("names").rows, require("names").of, db.notifying

local sums = state.map("sums") -- empty between calls: only a map adds exactly

-- add_exactly returns the sum of two decimal texts, or nil if it is out of range.
local function add_exactly(old, by)
  if old then sums:set(1, old) end
  local ok, sum = pcall(sums.add, sums, 1, by)
  sums:delete(1)
  return ok and sum or nil
end

-- add_integer adds the integer n, whose exact text is `by`. It returns the sum as text and as a reply.
local function add_integer(old, n, by, message)
  local sum = (old and parse.integer(old, message) or 0) + n
  if sum > -1e15 and sum < 1e15 and n > -1e15 and n < 1e15 then return tostring(sum), sum end
  sum = add_exactly(old, by) or fail("err", "increment or decrement would overflow")
  return sum, { integer = sum }
end

local function add_float(old, by, message)
  local sum = parse.float(old or "0", message) + parse.float(by)
  if sum - sum ~= 0 then fail("err", "increment would produce NaN or Infinity") end
  return add_exactly(old, by) or string.format("%.17f", sum):gsub("0+$", ""):gsub("%.$", "")
end

local function increment_by(key, n, by)
  local name = name_of(key)
  local old = rows:get(name)
  if old and type(old) ~= "string" then old = db.get(key) end
  local text, sum = add_integer(old, n, by)
  if old then rows:set(name, text) else keys:set(key, text) end
  if notifying:get() then db.notify("$", "incrby", key, not old) end
  return sum
end

function commands.incr(key) return increment_by(key, 1, "1") end
function commands.decr(key) return increment_by(key, -1, "-1") end
function commands.incrby(key, increment) return increment_by(key, parse.integer(increment), increment) end

function commands.decrby(key, decrement)
  local n = parse.integer(decrement)
  if decrement == "-9223372036854775808" then fail("err", "decrement would overflow") end
  return increment_by(key, -n, n < 0 and decrement:sub(2) or "-" .. decrement)
end

function commands.incrbyfloat(key, increment)
  local old = db.get(key)
  local text = add_float(old, increment)
  if keys:get(key) == db.PIECED then db.texts:of(name_of(key)):remove { all = true } end
  keys:set(key, text)
  db.notify("$", "incrbyfloat", key, not old)
  return text
end

function commands.hincrby(key, field, increment)
  local n = parse.integer(increment)
  local text, sum = add_integer(queries.hget(key, field), n, increment, "hash value is not an integer")
  hashes.set(key, field, text, "hincrby")
  return sum
end

function commands.hincrbyfloat(key, field, increment)
  if math.abs(parse.float(increment)) == math.huge then fail("err", "value is NaN or Infinity") end
  local text = add_float(queries.hget(key, field), increment, "hash value is not a float")
  hashes.set(key, field, text, "hincrbyfloat")
  return text
end
