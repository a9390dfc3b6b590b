-- Numbers in strings and in the fields of hashes. They are stored as text.

local db, parse = require "db", require "parse"
local commands, keys = db.commands, db.keys

-- add_exactly stores the sum of two decimal texts and returns it, or nil if it is out of range.
local function add_exactly(map, name, old, by)
  map:set(name, old)
  local ok, sum = pcall(map.add, map, name, by)
  return ok and sum or nil
end

-- add_integer adds the integer n, whose exact text is `by`.
local function add_integer(map, name, old, n, by, message)
  local sum = (old and parse.integer(old, message) or 0) + n
  if sum > -1e15 and sum < 1e15 and n > -1e15 and n < 1e15 then
    map:set(name, tostring(sum))
    return sum
  end
  sum = add_exactly(map, name, old, by) or fail("err", "increment or decrement would overflow")
  return { integer = sum }
end

local function add_float(map, name, old, by, message)
  local sum = parse.float(old or "0", message) + parse.float(by)
  if sum - sum ~= 0 then fail("err", "increment would produce NaN or Infinity") end
  local text = add_exactly(map, name, old, by)
  if not text then
    text = string.format("%.17f", sum):gsub("0+$", ""):gsub("%.$", "")
    map:set(name, text)
  end
  return text
end

function commands.incr(key) return add_integer(keys, key, db.get(key), 1, "1") end
function commands.decr(key) return add_integer(keys, key, db.get(key), -1, "-1") end

function commands.incrby(key, increment)
  local n = parse.integer(increment)
  return add_integer(keys, key, db.get(key), n, increment)
end

function commands.decrby(key, decrement)
  local n = parse.integer(decrement)
  if decrement == "-9223372036854775808" then fail("err", "decrement would overflow") end
  return add_integer(keys, key, db.get(key), -n, n < 0 and decrement:sub(2) or "-" .. decrement)
end

function commands.incrbyfloat(key, increment)
  return add_float(keys, key, db.get(key), increment)
end

function commands.hincrby(key, field, increment)
  local n, hash = parse.integer(increment), db.write(key, db.HASH)
  return add_integer(hash, field, hash:get(field), n, increment, "hash value is not an integer")
end

function commands.hincrbyfloat(key, field, increment)
  if math.abs(parse.float(increment)) == math.huge then fail("err", "value is NaN or Infinity") end
  local hash = db.write(key, db.HASH)
  return add_float(hash, field, hash:get(field), increment, "hash value is not a float")
end
