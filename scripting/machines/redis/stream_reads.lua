-- Commands that deliver entries of streams: XREAD, XREADGROUP and the claims.

local db, parse, reply = require "db", require "parse", require "reply"
local ids, streams, groups = require "stream_ids", require "streams", require "stream_groups"
local blocking = require "blocking"
local commands, STREAM, exempt = db.commands, db.STREAM, state.exempt

-- A read that waits is called again with this before each id, and with the id that `$` stood for.
local AGAIN = "again:"

-- A read without COUNT that has waited returns at most so many entries of a stream.
local MOST_AFTER_WAIT = 1000

-- A group remembers at most so many entries that were served to consumers who had left.
local MOST_RETURNED = 10000

local function parse_timeout(text)
  local ms = parse.integer(text, "timeout is not an integer or out of range")
  if ms < 0 then fail("err", "timeout is negative") end
  return math.min(ms, 2 ^ 53)
end

local function need_group_command(is_group, option)
  if is_group then return end
  fail("err", "The " .. option .. " option is only supported by XREADGROUP. You called XREAD instead.")
end

-- parse_read returns the options of a read. The n keys follow args[at], and the ids follow them.
local function parse_read(args, is_group)
  local options, i = {}, 1
  while true do
    local word = args[i] and args[i]:lower()
    if word == "streams" and args[i + 1] then
      break
    elseif word == "block" and args[i + 1] then
      options.block, i = parse_timeout(args[i + 1]), i + 2
    elseif word == "count" and args[i + 1] then
      local count = streams.limit(args[i + 1])
      options.count, i = count > 0 and count or nil, i + 2
    elseif word == "group" and args[i + 2] then
      need_group_command(is_group, "GROUP")
      options.group, options.consumer, i = args[i + 1], args[i + 2], i + 3
    elseif word == "noack" then
      need_group_command(is_group, "NOACK")
      options.noack, i = true, i + 1
    else
      parse.syntax_error()
    end
  end
  options.at, options.n = i, (#args - i) / 2
  if options.n % 1 ~= 0 then
    fail("err", "Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.")
  end
  if is_group and not options.group then fail("err", "Missing GROUP option for XREADGROUP") end
  return options
end

-- read_plain returns the entries after an id, if there are any, and the id for the next call.
local function read_plain(key, id, options)
  if options.has_waited and db.kind(key) ~= STREAM then return nil, id end
  local s = streams.open(key)
  if id == ">" then
    fail("err", "The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
      .. "<consumer> option.")
  end
  if id == "$" then return nil, ids.text(s and s.head.last or ids.MIN) end
  local from = ids.parse(id)
  local rows = s and streams.range(s, { from = from, open = "from", limit = options.count })
  return rows and rows[1] and rows, id
end

-- take_returned returns entries that were served to a consumer who had left, unless they have been
-- read, claimed or acknowledged since. Each of row.returned is {id, that consumer if it is pending}.
local function take_returned(g, options)
  local rows, rest = {}, {}
  for _, returned in ipairs(g.row.returned) do
    local id, consumer = unpack(returned)
    local p = g.pending:get(g.tag .. id)
    if #rows == options.count then
      rest[#rest + 1] = returned
    elseif g.stream.entries:has(id) and (p and p.count == 1 and p.consumer) == consumer then
      if #rows == 0 then groups.see(g, options.consumer) end
      g.pending:delete(g.tag .. id)
      if not options.noack then groups.assign(g, id, options.consumer, ctx.time(), 1) end
      rows[#rows + 1] = { ids.text(id), g.stream.entries:get(id) }
    end
  end
  g.row.returned = rest[1] and rest
  groups.save(g)
  return rows[1] and rows
end

-- deliver returns the entries that are new to a group, if there are any.
local function deliver(g, options)
  local s, row = g.stream, g.row
  local rows = row.returned and take_returned(g, options)
  if rows then return rows end
  rows = s.entries:range { from = row.last, open = "from", limit = options.count }
  if #rows == 0 then return nil end
  groups.see(g, options.consumer)
  local first = streams.first(s)
  for _, entry in ipairs(rows) do
    local id = entry[1]
    local is_counted = row.read and not groups.has_gap(s, first, id)
    row.last, row.read = id, is_counted and row.read + 1 or groups.entries_until(s, first, id)
    if not options.noack then groups.assign(g, id, options.consumer, ctx.time(), 1) end
    entry[1] = ids.text(id)
  end
  groups.save(g)
  return rows
end

-- redeliver returns the pending entries of a consumer after an id.
local function redeliver(g, after, options)
  groups.see(g, options.consumer)
  local selected = groups.select(g, options.consumer, { from = after, to = ids.MAX, open = "from" })
  selected.limit = options.count
  local rows = g.pending:range(selected)
  for i, row in ipairs(rows) do
    local id = groups.untag(g, row[1])
    local fields = g.stream.entries:get(id)
    if fields then groups.assign(g, id, options.consumer, ctx.time(), row[2].count + 1) end
    rows[i] = { ids.text(id), fields or reply.NO_ARRAY }
  end
  return rows
end

-- waited_group returns the group of a read that has waited.
local function waited_group(key, name)
  if db.kind(key) ~= STREAM then fail("unblocked", "the stream key no longer exists") end
  return groups.open(streams.open(key), name)
    or fail("nogroup", "the consumer group this client was blocked on no longer exists")
end

-- read_group is read_plain for XREADGROUP.
local function read_group(key, id, options)
  local g = options.has_waited and waited_group(key, options.group)
    or groups.need(key, options.group, " in XREADGROUP with GROUP option")
  if id == "$" then
    fail("err", "The $ ID is meaningless in the context of XREADGROUP: you want to read the history "
      .. "of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID "
      .. "would just return an empty result set.")
  end
  if id == ">" then return deliver(g, options), id end
  return redeliver(g, ids.parse(id), options)
end

-- read returns the reply of a read, or nil and its need.
local function read(args, is_group)
  local options, found, keys, from = parse_read(args, is_group), {}, {}, {}
  options.has_waited = args[#args]:sub(1, #AGAIN) == AGAIN
  if options.has_waited then options.count = options.count or MOST_AFTER_WAIT end
  for n = 1, options.n do
    local key, id = args[options.at + n], args[options.at + options.n + n]
    local rows
    rows, from[n] = (is_group and read_group or read_plain)(
      key, options.has_waited and id:sub(#AGAIN + 1) or id, options)
    keys[n], found[#found + 1] = key, rows and { key, rows } or nil
  end
  if #found > 0 then return { keyed = found } end
  if not options.block then return reply.NO_ARRAY end
  local again = parse.head(args, #args - options.n)
  for _, id in ipairs(from) do again[#again + 1] = AGAIN .. id end
  return nil, {
    way = is_group and "group" or "read", type = "stream", keys = keys, again = again, from = from,
    ms = options.block > 0 and options.block or nil, count = options.count or MOST_AFTER_WAIT,
    group = options.group, consumer = options.consumer, noack = options.noack,
  }
end

-- As in Redis 7.0, a blocked reader gets no entries if those that woke it are gone by its turn.
blocking.ways.read = {
  same = function(need, i) return need.from[i] .. " " .. need.count end,
  try = function(need, i)
    local key, from = need.keys[i], ids.parse(need.from[i])
    local s = db.kind(key) == STREAM and streams.open(key)
    if not s or s.head.last <= from then return nil end
    return { keyed = { { key, streams.range(s, { from = from, open = "from", limit = need.count }) } } }
  end,
}

-- rewind takes a group back to before a delivery, if it has delivered nothing since. Otherwise it
-- returns the group and the ids that are still as they were delivered.
local function rewind(note, served)
  local key, rows = unpack(served.keyed[1])
  local g, untouched = db.kind(key) == STREAM and groups.open(streams.open(key), note.group), {}
  if not g or g.row.number ~= note.number then return nil end
  for _, row in ipairs(rows) do
    local id = ids.parse(row[1])
    local p = g.pending:get(g.tag .. id)
    if (p and p.count == 1 and p.consumer) == note.owner then untouched[#untouched + 1] = id end
  end
  if #untouched == 0 then return nil end
  db.announce(key, STREAM)
  if #untouched < #rows or untouched[#rows] ~= g.row.last or untouched[1] <= note.before then
    return g, untouched
  end
  for _, id in ipairs(untouched) do g.pending:delete(g.tag .. id) end
  g.row.last, g.row.read = note.before, note.read
  groups.save(g)
end

blocking.ways.group = {
  try = function(need, i)
    local key = need.keys[i]
    local g = waited_group(key, need.group)
    local note = {
      group = need.group, number = g.row.number, before = g.row.last, read = g.row.read,
      consumer = need.consumer, owner = not need.noack and g.tag .. need.consumer or nil,
    }
    local rows = deliver(g, need)
    if rows then return { keyed = { { key, rows } } }, note end
    if g.stream.head.last <= g.row.last then return nil end
    groups.see(g, need.consumer)
    return { keyed = { { key, {} } } }
  end,

  -- The entries stay pending, and are the next that the group delivers.
  undo = function(note, served)
    local g, untouched = rewind(note, served)
    if not g then return end
    local returned = g.row.returned or {}
    for i = 1, math.min(#untouched, MOST_RETURNED - #returned) do
      returned[#returned + 1] = { untouched[i], note.owner }
    end
    table.sort(returned, function(a, b) return a[1] < b[1] end)
    g.row.returned = returned
    groups.save(g)
  end,
}

local function xread(args) return read(args, false) end
local function xreadgroup(args) return read(args, true) end

-- Scripts call these two, without BLOCK.
function commands.xread(option1, key1, id1, ...) return xread { option1, key1, id1, ... } end

function commands.xreadgroup(option1, group, consumer, option2, key1, id1, ...)
  return exempt(xreadgroup, { option1, group, consumer, option2, key1, id1, ... })
end

function blocking.commands.xread(option1, key1, id1, ...)
  return blocking.call(xread, option1, key1, id1, ...)
end

function blocking.commands.xreadgroup(option1, group, consumer, option2, key1, id1, ...)
  return blocking.call(xreadgroup, option1, group, consumer, option2, key1, id1, ...)
end

-- claim gives a pending entry to options.consumer, unless it was delivered too recently. It returns
-- the reply for that. If the stream no longer has the entry, it drops it and returns nil and true.
local function claim(g, id, p, options)
  local fields = g.stream.entries:get(id)
  if not fields then
    if p then g.pending:delete(g.tag .. id) end
    return nil, true
  end
  if p and options.least_idle > 0 and ctx.time() - p.time < options.least_idle then return nil end
  if not p and not options.force then return nil end
  local count = options.retrycount or (p and p.count or 1) + (options.justid and 0 or 1)
  groups.see(g, options.consumer)
  groups.assign(g, id, options.consumer, options.time or ctx.time(), count)
  return options.justid and ids.text(id) or { ids.text(id), fields }
end

-- parse_claim reads the options of XCLAIM from args[i] on.
local function parse_claim(options, args, i)
  while args[i] do
    local word, text = args[i]:lower(), args[i + 1]
    local invalid = "Invalid " .. word:upper() .. " option argument for XCLAIM"
    if word == "force" or word == "justid" then
      options[word], i = true, i - 1
    elseif text and (word == "idle" or word == "time") then
      local n = parse.integer(text, invalid)
      local time = word == "idle" and ctx.time() - n or n
      options.time = time >= 0 and time <= ctx.time() and time or nil
    elseif text and word == "retrycount" then
      local n = streams.counter(text, invalid)
      options.retrycount = n >= 0 and n or nil
    elseif text and word == "lastid" then
      options.last = ids.parse(text)
    else
      fail("err", "Unrecognized XCLAIM option '" .. args[i] .. "'")
    end
    i = i + 2
  end
end

local function xclaim(key, group, consumer, min_idle_time, args)
  local g, wanted, claimed = groups.need(key, group), {}, {}
  local least_idle = parse.integer(min_idle_time, "Invalid min-idle-time argument for XCLAIM")
  for i, text in ipairs(args) do
    wanted[i] = ids.read(text)
    if not wanted[i] then break end
  end
  local options = { consumer = consumer, least_idle = least_idle }
  parse_claim(options, args, #wanted + 1)
  if options.last and options.last > g.row.last then
    g.row.last = options.last
    groups.save(g)
  end
  for _, id in ipairs(wanted) do
    claimed[#claimed + 1] = claim(g, id, g.pending:get(g.tag .. id), options)
  end
  return claimed
end

function commands.xclaim(key, group, consumer, min_idle_time, id1, ...)
  return exempt(xclaim, key, group, consumer, min_idle_time, { id1, ... })
end

-- XAUTOCLAIM looks at so many pending entries for each that it may return.
local ATTEMPTS = 10

local function xautoclaim(key, group, consumer, min_idle_time, start, ...)
  local least_idle = parse.integer(min_idle_time, "Invalid min-idle-time argument for XAUTOCLAIM")
  local from = ids.interval(start, "+").from
  local options = parse.options({ ... }, { count = 1, justid = 0 })
  local count = parse.integer(options.count or "100", "COUNT must be > 0")
  if count < 1 or count >= 2 ^ 59 then fail("err", "COUNT must be > 0") end
  options.consumer, options.least_idle = consumer, least_idle
  local g, claimed, deleted, attempts = groups.need(key, group), {}, {}, ATTEMPTS * count
  for tagged, p in g.pending:pairs(g.tag .. from, g.stop) do
    local id = groups.untag(g, tagged)
    if attempts == 0 or #claimed + #deleted == count then return { ids.text(id), claimed, deleted } end
    local entry, is_deleted = claim(g, id, p, options)
    claimed[#claimed + 1], attempts = entry, attempts - 1
    if is_deleted then deleted[#deleted + 1] = ids.text(id) end
  end
  return { "0-0", claimed, deleted }
end

function commands.xautoclaim(key, group, consumer, min_idle_time, start, ...)
  return exempt(xautoclaim, key, group, consumer, min_idle_time, start, ...)
end

-- blocks reports whether the arguments of a read have BLOCK.
local function blocks(args, is_group) return parse_read(args, is_group).block ~= nil end

return { blocks = blocks }
