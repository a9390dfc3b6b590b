-- WATCH. A key that exists has the index of its last change. For the others, a table of fixed size
-- has the indexes of deletions, by the hash of the name. When a deletion displaces that of another
-- key, it counts for all keys of its slot. So no deletion is missed, and one is wrongly reported
-- only if two other keys of the same slot have been deleted since WATCH.

local names, uncounted = require "names", state.uncounted
local rows = names.rows

local deletions = uncounted(state.map("deletions")) -- slot -> {hash, index, index of the displaced one}
local flushed = uncounted(state.value("flushed"))   -- the index at which any key may have been deleted

local SLOT_DIGITS = 4 -- 65,536 slots
local MAX_NOTED = 10000 -- keys of one flush

local watch = {}

local function locate(name)
  local digest = sha1(name)
  return digest:sub(1, SLOT_DIGITS), tonumber(digest:sub(-13), 16)
end

-- note records that a key is deleted, or gets a time at which it will be.
function watch.note(name)
  local slot, hash = locate(name)
  local last = deletions:get(slot)
  deletions:set(slot, { hash, ctx.index(), last and last[last[1] == hash and 3 or 2] or 0 })
end

-- note_all is note for a range of rows.
function watch.note_all(range)
  if rows:count(range) > MAX_NOTED then return flushed:set(ctx.index()) end
  for _, name in ipairs(rows:keys(range)) do watch.note(name) end
end

local function is_deleted_after(name, index)
  local slot, hash = locate(name)
  local last = deletions:get(slot)
  return math.max(last and last[last[1] == hash and 2 or 3] or 0, flushed:get() or 0) > index
end

-- The API calls query for WATCH and again for EXEC, which goes on if the results are equal. For
-- EXEC, it appends {index of the WATCH} to the keys.
function watch.query(key1, ...)
  local list = { key1, ... }
  local since = type(list[#list]) == "table" and table.remove(list)[1]
  for i, key in ipairs(list) do
    local name = names.of(tostring(key))
    list[i] = rows:changed(name) or since and is_deleted_after(name, since)
  end
  return list
end

return watch
