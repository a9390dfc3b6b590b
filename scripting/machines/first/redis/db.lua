-- The data. Each key has a row in `keys`, which holds
--
--   a string            its value
--   a number            its type; the elements are in a map that the row owns, and never none
--   a table, {value}    a value of `put` that is not a string

local keys = state.map("keys", { expires = true, changes = true, scan = true })

local HASH, LIST, SET, ZSET = 1, 2, 3, 4
local names = { "hash", "list", "set", "zset" }
local elements = {
  state.map("fields", { of = keys, scan = true }),                  -- field -> value
  state.map("items", { of = keys }),                                -- position -> item
  state.map("members", { of = keys, scan = true }),                 -- member -> true
  state.map("scores", { of = keys, scan = true, order = "value" }), -- member -> score
}

-- empty stands for the elements of a key that does not exist. Nothing is added to it.
local empty = state.map("empty", { scan = true, order = "value" })

local db = {
  keys = keys, empty = empty, HASH = HASH, LIST = LIST, SET = SET, ZSET = ZSET,
  commands = {}, queries = {}, -- the other files add theirs
}

function db.wrong_type()
  fail("wrongtype", "Operation against a key holding the wrong kind of value")
end

-- type_name returns what TYPE answers for the value of a row.
function db.type_name(value)
  if value == nil then return "none" end
  return type(value) == "number" and names[value] or "string"
end

-- text returns the string in the value of a row, or nil if it has none.
function db.text(value)
  if type(value) == "string" then return value end
  if type(value) == "table" then return json.encode(value[1]) end
  return nil
end

-- get returns the string at a key, or nil.
function db.get(key)
  local value = keys:get(key)
  if value == nil or type(value) == "string" then return value end
  return db.text(value) or db.wrong_type()
end

-- replace stores a string, without the elements and the expiry that the key had.
function db.replace(key, value)
  if type(keys:get(key)) == "number" or keys:expires(key) then keys:delete(key) end
  keys:set(key, value)
end

-- topic returns the topic that blocking pops wait for. A topic has at most 256 bytes.
function db.topic(key, kind)
  return "__ready__:" .. names[kind] .. ":" .. (#key > 200 and sha1(key) or key)
end

-- announce wakes the clients that wait for a key.
function db.announce(key, kind)
  if kind == LIST or kind == ZSET then emit(db.topic(key, kind)) end
end

-- read returns the elements of a key, to read or to remove them.
function db.read(key, kind)
  local found = keys:get(key)
  if found == kind then return elements[kind]:of(key) end
  if found ~= nil then db.wrong_type() end
  return empty
end

-- write returns the elements of a key, which it creates if necessary. The caller adds some.
function db.write(key, kind)
  local found = keys:get(key)
  if found == nil then
    keys:set(key, kind)
    db.announce(key, kind)
  elseif found ~= kind then
    db.wrong_type()
  end
  return elements[kind]:of(key)
end

-- prune deletes a key if it has no elements left.
function db.prune(key, map)
  if map:first() == nil then keys:delete(key) end
end

-- remove deletes elements by name, and returns how many there were.
function db.remove(key, kind, list)
  local map, n = db.read(key, kind), 0
  for _, name in ipairs(list) do
    if map:has(name) then
      map:delete(name)
      n = n + 1
    end
  end
  db.prune(key, map)
  return n
end

-- store replaces a key by one with these rows, each {name, value}, and returns their number.
function db.store(key, kind, rows)
  keys:delete(key)
  if #rows == 0 then return 0 end
  local map = db.write(key, kind)
  for _, row in ipairs(rows) do map:set(row[1], row[2]) end
  return #rows
end

-- sample returns up to count different random rows. If count is negative, it returns -count rows,
-- which may repeat.
function db.sample(map, count)
  if count <= -2 ^ 62 then fail("err", "value is out of range") end
  local n, rows = map:len(), {}
  if n == 0 or count >= n then return map:range() end
  for i = 1, -count do rows[i] = { map:at(ctx.random(n)) } end
  local swapped = {} -- a Fisher-Yates shuffle that stores only the places that have changed
  for i = 1, count do
    local j = i - 1 + ctx.random(n - i + 1)
    rows[i] = { map:at(swapped[j] or j) }
    swapped[j] = swapped[i] or i
  end
  return rows
end

return db
