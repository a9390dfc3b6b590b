-- Small hashes, as one text: "\255field\254value\255field\254value\255". UTF-8 has neither byte; a
-- hash with one of them is not packed.

-- A text grows to MAX_BYTES by any fields, and to MAX_SHORT_BYTES by short ones, for which Redis too
-- keeps the order. Each write copies it.
local MAX_BYTES, MAX_SHORT_BYTES, SHORT = 1024, 8192, 64

local find, sub = string.find, string.sub

local packed = { EMPTY = "\255" }

local function is_plain(text) return not (text:find("\255", 1, true) or text:find("\254", 1, true)) end

-- locate returns the first byte of the entry of a field, the byte before its value, and the one behind.
local function locate(text, field)
  local first, last = text:find("\255" .. field .. "\254", 1, true)
  if first then return first, last, (text:find("\255", last, true)) end
end

function packed.get(text, field)
  if #field > MAX_BYTES then return nil end
  local first, last, behind = locate(text, field)
  return first and is_plain(field) and text:sub(last + 1, behind - 1) or nil
end

-- set returns the new text, and 1 if the field is new or else 0. It returns nil if the field does
-- not fit.
function packed.set(text, field, value)
  local size = #text + #field + #value
  if size > MAX_BYTES and (size > MAX_SHORT_BYTES or #field > SHORT or #value > SHORT) then return nil end
  if not is_plain(field .. value) then return nil end
  local first, last, behind = locate(text, field)
  if first then return text:sub(1, last) .. value .. text:sub(behind), 0 end
  return text .. field .. "\254" .. value .. "\255", 1
end

-- delete returns the text without a field, or nil if it has no such field.
function packed.delete(text, field)
  if not packed.get(text, field) then return nil end
  local first, _, behind = locate(text, field)
  return text:sub(1, first) .. text:sub(behind + 1)
end

-- rows returns each {field, value}, in the order in which they were added.
function packed.rows(text)
  local rows, n, at, length = {}, 0, 1, #text
  while at < length do
    local middle = find(text, "\254", at, true)
    local behind = find(text, "\255", middle, true)
    n = n + 1
    rows[n] = { sub(text, at + 1, middle - 1), sub(text, middle + 1, behind - 1) }
    at = behind
  end
  return rows
end

-- of returns the text for rows of {field, value}, or nil if they do not fit.
function packed.of(rows)
  local text = packed.EMPTY
  for _, row in ipairs(rows) do text = text and packed.set(text, row[1], row[2]) end
  return text
end

local methods = {}
local META = { __index = methods }

function methods:get(field) return packed.get(self[1], field) end
function methods:has(field) return packed.get(self[1], field) ~= nil end
function methods:len() return #self:range() end
function methods:at(i) return unpack(self:range()[i]) end
function methods:scan() return self:range(), 0 end

function methods:range()
  self[2] = self[2] or packed.rows(self[1])
  return self[2]
end

function methods:keys()
  local list = {}
  for i, row in ipairs(self:range()) do list[i] = row[1] end
  return list
end

-- map returns an object with the methods of a map that the queries of hashes use.
function packed.map(text) return setmetatable({ text }, META) end

return packed
