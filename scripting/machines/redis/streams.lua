-- Streams: their entries. Groups are in stream_groups.lua, and XREAD is in stream_reads.lua.
--
-- Unlike other types, a stream may be empty. It has one row in `heads`:
--
--   last, deleted   the greatest id that was ever added, and that XDEL has deleted
--   added           the number of entries that were ever added
--   block           the number of entries that an approximate trim removes at once
--   groups          the number of groups that were ever created
--   announced       the index of the log at which waiting clients were last woken

local db, parse, reply = require "db", require "parse", require "reply"
local ids = require "stream_ids"
local commands, queries, STREAM = db.commands, db.queries, db.STREAM

local heads = db.owned("stream_heads", {}, STREAM)     -- 1 -> head
local entries = db.owned("stream_entries", {}, STREAM) -- id -> {field, value, …}

-- Redis keeps entries in blocks, and an approximate trim removes only whole ones.
local BLOCK_ENTRIES, BLOCK_BYTES, MOST_TRIMMED = 100, 4096, 10000

local streams = {}

-- open returns the stream at a key, or nil.
function streams.open(key)
  if not db.exists(key, STREAM) then return nil end
  return { key = key, head = heads(key):get(1), entries = entries(key) }
end

-- create returns a new stream, which the caller saves.
function streams.create(key)
  db.create(key, STREAM)
  local head = {
    last = ids.MIN, deleted = ids.MIN, added = 0, block = BLOCK_ENTRIES, groups = 0,
    announced = ctx.index(),
  }
  return { key = key, head = head, entries = entries(key) }
end

function streams.save(s) heads(s.key):set(1, s.head) end

-- first returns the id of the first entry, or 0-0.
function streams.first(s) return s.entries:keys { limit = 1 }[1] or ids.MIN end

-- range returns entries as replies have them.
function streams.range(s, options)
  local rows = s.entries:range(options)
  for _, row in ipairs(rows) do row[1] = ids.text(row[1]) end
  return rows
end

-- counter reads an integer that is stored and returned, so it has to be exact.
function streams.counter(text, message)
  local n = parse.integer(text, message)
  if n >= 2 ^ 53 then fail("err", message or "value is out of range, must be below 2^53") end
  return n
end

-- limit reads a COUNT. A negative one is 0.
function streams.limit(text) return math.max(0, math.min(parse.integer(text), 2 ^ 53)) end

-- parse_threshold reads MAXLEN or MINID at args[i], and returns the place behind its arguments.
local function parse_threshold(options, word, args, i)
  if options.maxlen or options.minid then
    fail("err", "syntax error, MAXLEN and MINID options at the same time are not compatible")
  end
  if args[i + 2] and (args[i + 1] == "~" or args[i + 1] == "=") then
    options.approximate, i = args[i + 1] == "~", i + 1
  end
  options[word] = word == "minid" and ids.parse(args[i + 1]) or parse.integer(args[i + 1])
  if word == "maxlen" and options.maxlen < 0 then fail("err", "The MAXLEN argument must be >= 0.") end
  return i + 2
end

-- parse_trim reads the options of XTRIM or XADD, and returns the place behind them too.
local function parse_trim(args, is_add)
  local options, i = {}, 1
  while args[i] do
    local word = args[i]:lower()
    if (word == "maxlen" or word == "minid") and args[i + 1] then
      i = parse_threshold(options, word, args, i)
    elseif word == "limit" and args[i + 1] then
      options.limit, i = parse.integer(args[i + 1]), i + 2
      if options.limit < 0 then fail("err", "The LIMIT argument must be >= 0.") end
    elseif word == "nomkstream" and is_add then
      options.nomkstream, i = true, i + 1
    elseif is_add then
      break
    else
      parse.syntax_error()
    end
  end
  if not options.maxlen and not options.minid then
    if (options.limit or 0) > 0 then
      fail("err", "syntax error, LIMIT cannot be used without specifying a trimming strategy")
    end
    if not is_add then fail("err", "syntax error, XTRIM must be called with a trimming strategy") end
  end
  if options.limit and not options.approximate then
    fail("err", "syntax error, LIMIT cannot be used without the special ~ option")
  end
  return options, i
end

-- trim removes the oldest entries, and returns their number.
local function trim(s, options)
  if not options.maxlen and not options.minid then return 0 end
  local length = s.entries:len()
  local n = options.maxlen and length - options.maxlen
    or s.entries:count { to = options.minid, open = "to" }
  if options.approximate then
    if options.limit ~= 0 then n = math.min(n, options.limit or MOST_TRIMMED) end
    if n < length then n = n - (s.head.added - length + n) % s.head.block end
  end
  if n <= 0 then return 0 end
  db.notify("t", "xtrim", s.key)
  return s.entries:remove { limit = n }
end

-- parse_new_id returns the id that XADD was given, if any, and whether its second integer is open.
local function parse_new_id(text)
  if text == "*" then return nil end
  local is_open = text:sub(-2) == "-*"
  return ids.parse(is_open and text:sub(1, -2) .. "0" or text), is_open
end

-- new_id returns the id of an entry that follows `last`.
local function new_id(last, id, is_open)
  if last == ids.MAX then
    fail("err", "The stream has exhausted the last possible ID, unable to add more items")
  end
  if not id then
    id = ids.new(tostring(ctx.time()), "0")
    return id > last and id or ids.after(last)
  end
  if is_open and id <= last and ids.parts(ids.after(last)) == ids.parts(id) then id = ids.after(last) end
  if id > last then return id end
  fail("err", "The ID specified in XADD is equal or smaller than the target stream top item")
end

function commands.xadd(key, id_or_option, field1, value1, ...)
  local args, fields, bytes = { id_or_option, field1, value1, ... }, {}, 1
  local options, at = parse_trim(args, true)
  local id, is_open = parse_new_id(args[at] or "*")
  for i = at + 1, #args do fields[i - at], bytes = args[i], bytes + #args[i] end
  if #fields == 0 or #fields % 2 == 1 then parse.wrong_count("xadd") end
  if id == ids.MIN and not is_open then
    fail("err", "The ID specified in XADD must be greater than 0-0")
  end
  local s = streams.open(key) or not options.nomkstream and streams.create(key)
  if not s then return nil end
  local head = s.head
  head.last, head.added = new_id(head.last, id, is_open), head.added + 1
  head.block = math.min(BLOCK_ENTRIES, math.ceil(BLOCK_BYTES / bytes))
  local tell = head.announced == ctx.index() and db.signal or db.announce -- a script has few events
  tell(key, STREAM)
  head.announced = ctx.index()
  s.entries:set(head.last, fields)
  streams.save(s)
  db.notify("t", "xadd", key)
  trim(s, options)
  return ids.text(head.last)
end

function commands.xtrim(key, strategy, threshold, ...)
  local options = parse_trim { strategy, threshold, ... }
  local s = streams.open(key)
  return s and trim(s, options) or 0
end

function commands.xdel(key, id1, ...)
  local s, n = streams.open(key), 0
  if not s then return 0 end
  for _, id in ipairs(ids.parse_all { id1, ... }) do
    if s.entries:has(id) then
      s.entries:delete(id)
      n, s.head.deleted = n + 1, id > s.head.deleted and id or s.head.deleted
    end
  end
  if n > 0 then
    streams.save(s)
    db.notify("t", "xdel", key)
  end
  return n
end

function commands.xsetid(key, last_id, ...)
  local id = ids.parse(last_id)
  local options = parse.options({ ... }, { entriesadded = 1, maxdeletedid = 1 })
  local added = options.entriesadded and streams.counter(options.entriesadded)
  if added and added < 0 then fail("err", "entries_added must be positive") end
  local deleted = ids.parse(options.maxdeletedid or "0")
  if id < deleted then
    fail("err", "The ID specified in XSETID is smaller than the provided max_deleted_entry_id")
  end
  local s = streams.open(key) or fail("err", "no such key")
  if id < (s.entries:last() or id) then
    fail("err", "The ID specified in XSETID is smaller than the target stream top item")
  end
  if added and added < s.entries:len() then
    fail("err", "The entries_added specified in XSETID is smaller than the target stream length")
  end
  s.head.last, s.head.added = id, added or s.head.added
  if deleted ~= ids.MIN then s.head.deleted = deleted end
  streams.save(s)
  db.notify("t", "xsetid", key)
  return reply.OK
end

function queries.xlen(key) return db.exists(key, STREAM) and entries(key):len() or 0 end

local function range(key, options, reverse, args)
  local count = parse.options(args, { count = 1 }).count
  options.limit, options.reverse = count and streams.limit(count), reverse
  local s = streams.open(key)
  if not s then return {} end
  return options.limit == 0 and reply.NO_ARRAY or streams.range(s, options)
end

function queries.xrange(key, start, stop, ...)
  return range(key, ids.interval(start, stop), false, { ... })
end

function queries.xrevrange(key, stop, start, ...)
  return range(key, ids.interval(start, stop), true, { ... })
end

return streams
