-- The names of keys. All databases share one map, in which a key has the name
--
--   key                                  in database 0, if it fits and sorts before MARK
--   MARK, database, key                  otherwise, if that has less than MAX bytes
--   MARK, database, start of key, SHA-1  otherwise; it has MAX bytes, and the row owns the key
--
-- So the keys of a database are adjacent. The API relies on these forms for tracking.

local rows = state.map("keys", { expires = true, changes = true, scan = true })
local long_keys = state.map("long_keys", { of = rows }) -- 0 -> key

local DATABASES = 16
local scope = state.scopes(DATABASES)

local MARK, MAX = string.rep("\255", 8), 4096
local HEAD = #MARK + 1
local KEPT = MAX - HEAD - 40 -- bytes of a long key

local names = { rows = rows, scope = scope, DATABASES = DATABASES, MARK = MARK, MAX = MAX }

names.MANY = 1000 -- elements from which a command deletes a range, and not one after the other

local function prefix(db) return MARK .. string.char(db) end

local function is_hashed(name) return #name == MAX and name >= MARK end

-- key returns the key of a row.
function names.key(name)
  if name < MARK then return name end
  return #name == MAX and long_keys:of(name):get(0) or name:sub(HEAD + 1)
end

-- of returns the name of a key in the selected database.
function names.of(key)
  if scope() == 0 and key < MARK and #key <= MAX then return key end
  if HEAD + #key < MAX then return prefix(scope()) .. key end
  local name = prefix(scope()) .. key:sub(1, KEPT) .. sha1(key)
  if rows:has(name) and names.key(name) ~= key then
    fail("err", "another key of more than 4 KiB has the same SHA-1 hash")
  end
  return name
end

-- label is called after a row has been made or renamed.
function names.label(name, key)
  if is_hashed(name) then long_keys:of(name):set(0, key) end
end

-- rename moves a row, with all that it owns, to the name of a key.
function names.rename(from, to, key)
  if is_hashed(from) then long_keys:of(from):delete(0) end
  rows:rename(from, to)
  names.label(to, key)
end

-- database returns the database of a name.
function names.database(name) return name < MARK and 0 or name:byte(HEAD) end

-- range returns the options that choose the rows of a database.
function names.range(db)
  if db == 0 then return { to = prefix(1), open = "to" } end
  return { from = prefix(db), to = prefix(db + 1), open = "to" }
end

-- starts returns how the names begin whose keys begin with a text, in the selected database.
function names.starts(text)
  text = text:sub(1, KEPT)
  local marked = prefix(scope()) .. text
  return scope() == 0 and text < MARK and { text, marked } or { marked }
end

return names
