-- BITFIELD. Its integers have up to 65 bits, so each is {high, low}: high * 2^32 + low, with low
-- from 0 to below 2^32.

local db, parse = require "db", require "parse"
local bits, strings = require "bits", require "strings"

local BASE = 2 ^ 32

local function integer(high, low)
  local carry = math.floor(low / BASE)
  return { high + carry, low - carry * BASE }
end

local function add(a, b) return integer(a[1] + b[1], a[2] + b[2]) end
local function negated(a) return integer(-a[1], -a[2]) end
local function is_less(a, b) return a[1] < b[1] or a[1] == b[1] and a[2] < b[2] end
local function power(n) return integer(0, 2 ^ n) end

local function from_text(text)
  parse.integer(text)
  local x = { 0, 0 }
  for digit in text:gmatch("%d") do x = integer(x[1] * 10, x[2] * 10 + digit) end
  return text:sub(1, 1) == "-" and negated(x) or x
end

local function to_reply(x)
  if math.abs(x[1]) < 2 ^ 20 then return x[1] * BASE + x[2] end
  local sign, high, low = x[1] < 0 and "-" or "", unpack(x[1] < 0 and negated(x) or x)
  low = high % 1e6 * BASE + low
  local millions = math.floor(high / 1e6) * BASE + math.floor(low / 1e6)
  return { integer = string.format("%s%d%06d", sign, millions, low % 1e6) }
end

-- wrapped returns the integer of a field that has the same last bits as x.
local function wrapped(x, field)
  local width = field.width
  x = width > 32 and { x[1] % 2 ^ (width - 32), x[2] } or { 0, x[2] % 2 ^ width }
  return is_less(field.most, x) and add(x, negated(power(width))) or x
end

-- read and write take the bytes in which the field lies.
local function read(text, field)
  local x = { 0, 0 }
  for at = field.offset % 8, field.offset % 8 + field.width - 1 do
    x = integer(x[1] * 2, x[2] * 2 + bits.get(text, at))
  end
  return wrapped(x, field)
end

local function write(text, field, x)
  local last, bytes = field.offset % 8 + field.width - 1, { text:byte(1, -1) }
  for i = 0, field.width - 1 do
    local at, value = last - i, math.floor(x[i < 32 and 2 or 1] / 2 ^ (i % 32)) % 2
    local n = math.floor(at / 8) + 1
    bytes[n] = bytes[n] + (value - bits.get(text, at)) * 2 ^ (7 - at % 8)
  end
  return string.char(unpack(bytes))
end

local function parse_field(kind, offset)
  local letter, width = kind:match("^([iu])([1-9]%d?)$")
  width = tonumber(width)
  if not width or width > (letter == "i" and 64 or 63) then
    fail("err", "Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported "
      .. "but i64 is.")
  end
  local limit = power(letter == "i" and width - 1 or width)
  return {
    width = width, offset = bits.offset(offset, width), is_signed = letter == "i",
    least = letter == "i" and negated(limit) or { 0, 0 }, most = add(limit, integer(0, -1)),
  }
end

local ARGUMENTS = { get = 2, set = 3, incrby = 3, overflow = 1 }
local OVERFLOWS = { wrap = "wrap", sat = "sat", fail = "fail" }

-- parse_fields returns the operations, and the length that the string needs if one of them writes.
local function parse_fields(args)
  local fields, length, overflow, i = {}, nil, "wrap", 1
  while args[i] do
    local word, n = args[i]:lower(), parse.choice(args[i], ARGUMENTS)
    if i + n > #args then parse.syntax_error() end
    if word == "overflow" then
      overflow = OVERFLOWS[args[i + 1]:lower()] or fail("err", "Invalid OVERFLOW type specified")
    else
      local field = parse_field(args[i + 1], args[i + 2])
      if word ~= "get" then
        field[word], field.overflow = from_text(args[i + 3]), overflow
        length = math.max(length or 0, math.ceil((field.offset + field.width) / 8))
      end
      fields[#fields + 1] = field
    end
    i = i + n + 1
  end
  return fields, length
end

-- new_value returns what SET or INCRBY stores in a field, or nil.
local function new_value(field, old)
  local x = field.set or add(old, field.incrby)
  if field.set and not field.is_signed and x[1] < 0 then x = add(x, power(64)) end
  local limit = is_less(x, field.least) and field.least or is_less(field.most, x) and field.most
  if not limit then return x end
  return field.overflow == "wrap" and wrapped(x, field) or field.overflow == "sat" and limit or nil
end

local function run(key, fields, needed)
  local results, event, length, source = {}, nil, strings.open(key)
  local is_new, has_changed = not source, needed and needed > length
  if has_changed then length, source = strings.write(key, length, source, needed - 1, "\0") end
  for i, field in ipairs(fields) do
    local from = math.floor(field.offset / 8)
    local text = strings.read(length, source, from, math.ceil((field.offset + field.width) / 8))
    local old = read(text, field)
    local new = field.overflow and new_value(field, old)
    local written = new and write(text, field, new)
    if written and written ~= text then
      has_changed, length, source = true, strings.write(key, length, source, from, written)
    end
    event = new and "setbit" or event
    results[i] = field.overflow and not new and json.null or to_reply(field.incrby and new or old)
  end
  if has_changed then db.notify("$", event, key, is_new) end
  return results
end

function db.commands.bitfield(key, ...) return run(key, parse_fields { ... }) end

function db.queries.bitfield_ro(key, ...)
  local fields, length = parse_fields { ... }
  if length then fail("err", "BITFIELD_RO only supports the GET subcommand") end
  return run(key, fields)
end
