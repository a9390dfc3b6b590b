-- KEYS, and the commands that read in steps.

local db, parse, reply = require "db", require "parse", require "reply"
local glob = require "glob"
local queries = db.queries

-- Keys are sorted, so only those with the literal prefix of the pattern are read.
function queries.keys(pattern)
  local matches, prefix, found = glob(pattern), pattern:match("^[^*?[\\]*"), {}
  for key in db.keys:pairs(prefix) do
    if key:sub(1, #prefix) ~= prefix then break end
    if matches(key) then found[#found + 1] = key end
  end
  return found
end

-- scan returns the next cursor and the names of rows, each followed by show(value) if there is show.
local function scan(map, cursor, args, show)
  if not cursor:find("^%d+$") or #cursor > 20 then fail("err", "invalid cursor") end
  local options = parse.options(args, { match = 1, count = 1, type = map == db.keys and 1 })
  local count, matches = parse.integer(options.count or "10"), glob(options.match or "*")
  if count < 1 then parse.syntax_error() end
  local found, rows, after = {}, map:scan(math.min(tonumber(cursor), 2 ^ 53), count)
  for _, row in ipairs(rows) do
    if matches(row[1]) and (not options.type or options.type:lower() == db.type_name(row[2])) then
      found[#found + 1] = row[1]
      if show then found[#found + 1] = show(row[2]) end
    end
  end
  return { tostring(after), found }
end

function queries.scan(cursor, ...) return scan(db.keys, cursor, { ... }) end
function queries.sscan(key, cursor, ...) return scan(db.read(key, db.SET), cursor, { ... }) end

function queries.hscan(key, cursor, ...)
  return scan(db.read(key, db.HASH), cursor, { ... }, tostring)
end

function queries.zscan(key, cursor, ...)
  return scan(db.read(key, db.ZSET), cursor, { ... }, reply.score)
end
