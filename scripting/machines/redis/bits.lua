-- Strings as arrays of bits. Bit 0 is the highest of the first byte.

local db, parse, strings = require "db", require "parse", require "strings"
local commands, queries = db.commands, db.queries

local bits = {}

-- offset reads the number of a bit. With a width, #n is that of the n-th field.
function bits.offset(text, width)
  local message = "bit offset is not an integer or out of range"
  local is_index = width and text:sub(1, 1) == "#"
  local offset = parse.count(is_index and text:sub(2) or text, 0, message) * (is_index and width or 1)
  if offset >= 2 ^ 32 then fail("err", message) end
  return offset
end

-- get returns a bit of a text, which has zeros behind its end.
local function get(text, offset)
  return bit.band(bit.rshift(text:byte(math.floor(offset / 8) + 1) or 0, 7 - offset % 8), 1)
end

bits.get = get

function queries.getbit(key, offset)
  offset = bits.offset(offset)
  local at, length, source = math.floor(offset / 8), strings.open(key)
  return get(strings.read(length, source, at, at + 1), offset % 8) == 1
end

function commands.setbit(key, offset, value)
  offset = bits.offset(offset)
  if value ~= "0" and value ~= "1" then fail("err", "bit is not an integer or out of range") end
  local at, length, source = math.floor(offset / 8), strings.open(key)
  local byte, mask = strings.read(length, source, at, at + 1):byte(), bit.rshift(128, offset % 8)
  local was = bit.band(byte or 0, mask) > 0
  if not byte or was ~= (value == "1") then
    strings.write(key, length, source, at, string.char(bit.bxor(byte or 0, was ~= (value == "1") and mask or 0)))
    db.notify("$", "setbit", key, not source)
  end
  return was
end

-- span returns the first and the last bit of a range of bytes, or of bits.
local function span(text, start, stop, unit)
  local size = parse.choice(unit or "byte", { byte = 8, bit = 1 })
  local n = #text * 8 / size
  start, stop = math.max(start < 0 and n + start or start, 0), math.max(stop < 0 and n + stop or stop, 0)
  return start * size, (math.min(stop, n - 1) + 1) * size - 1
end

function queries.bitcount(key, ...)
  local text, start, stop, unit, extra = db.get(key), ...
  if not text then return 0 end
  if start and not stop or extra then parse.syntax_error() end
  start, stop = parse.integer(start or "0"), parse.integer(stop or "-1")
  if start < 0 and stop < start then return 0 end
  local n, at, last = 0, span(text, start, stop, unit)
  while at <= last do
    if at % 8 == 0 and last - at >= 7 then
      local stop_byte = math.floor((last + 1) / 8)
      n, at = n + count_bits(text:sub(at / 8 + 1, stop_byte)), stop_byte * 8
    else
      n, at = n + get(text, at), at + 1
    end
  end
  return n
end

function queries.bitpos(key, value, ...)
  local wanted, start, stop, unit, extra = parse.integer(value), ...
  if wanted ~= 0 and wanted ~= 1 then fail("err", "The bit argument must be 1 or 0.") end
  local text = db.get(key)
  if not text then return -wanted end
  if extra then parse.syntax_error() end
  local at, last = span(text, parse.integer(start or "0"), parse.integer(stop or "-1"), unit)
  if at > last then return -1 end
  while at <= last do
    if at % 8 == 0 then -- to the next byte that has such a bit
      at = ((text:find(wanted == 1 and "[^%z]" or "[^\255]", at / 8 + 1) or #text + 1) - 1) * 8
    end
    if at <= last and get(text, at) == wanted then return at end
    at = at + 1
  end
  return wanted == 0 and not stop and last + 1 or -1
end

local OPERATIONS = { ["and"] = bit.band, ["or"] = bit.bor, xor = bit.bxor, ["not"] = bit.bxor }
local PIECE = 4096

-- combine applies an operation to the bytes of two texts, which have zeros behind their ends.
local function combine(operation, a, b)
  local pieces, n = {}, math.max(#a, #b)
  for from = 1, n, PIECE do
    local x, y = { a:byte(from, from + PIECE - 1) }, { b:byte(from, from + PIECE - 1) }
    for i = 1, math.min(PIECE, n - from + 1) do x[i] = operation(x[i] or 0, y[i] or 0) end
    pieces[#pieces + 1] = string.char(unpack(x))
  end
  return table.concat(pieces)
end

function commands.bitop(operation, destination, key1, ...)
  local f, is_not = parse.choice(operation, OPERATIONS), operation:lower() == "not"
  if is_not and ... then fail("err", "BITOP NOT must be called with a single source key.") end
  local result = db.get(key1) or ""
  if is_not then result = combine(f, result, string.rep("\255", #result)) end
  for _, key in ipairs { ... } do result = combine(f, result, db.get(key) or "") end
  if result == "" then db.delete(destination) else db.replace(destination, result) end
  return #result
end

return bits
