-- XINFO, and the check of streams that RESTORE has made.

local db, parse = require "db", require "parse"
local ids, streams, groups = require "stream_ids", require "streams", require "stream_groups"

local function need_stream(key) return streams.open(key) or fail("err", "no such key") end

-- each_group returns what a function makes of each group of a stream.
local function each_group(s, describe)
  local list = groups.rows(s.key):keys()
  for i, name in ipairs(list) do list[i] = describe(groups.open(s, name)) end
  return list
end

-- each_consumer returns what a function makes of the name and the time of each consumer.
local function each_consumer(g, describe)
  local list = g.consumers:range(groups.all(g))
  for i, row in ipairs(list) do list[i] = describe(groups.untag(g, row[1]), row[2]) end
  return list
end

-- lag returns the number of entries that a group has not read, or null if that is unknown.
local function lag(g)
  local s, first = g.stream, streams.first(g.stream)
  local is_counted = s.head.added > 0 and not groups.has_gap(s, first, g.row.last)
  local read = is_counted and g.row.read or groups.entries_until(s, first, g.row.last)
  return read and s.head.added - read or json.null
end

local function count_pending(g, consumer) return g.pending:count(groups.select(g, consumer)) end

-- list_pending returns the pending entries of a consumer, or those of all with their consumers.
local function list_pending(g, consumer, limit)
  local options = groups.select(g, consumer)
  options.limit = limit
  local list = g.pending:range(options)
  for i, row in ipairs(list) do
    list[i] = { ids.text(groups.untag(g, row[1])), row[2].time, row[2].count }
    if not consumer then table.insert(list[i], 2, groups.untag(g, row[2].consumer)) end
  end
  return list
end

local function describe_fully(g, limit)
  local consumers = each_consumer(g, function(name, seen)
    return { map = {
      { "name", name }, { "seen-time", seen }, { "pel-count", count_pending(g, name) },
      { "pending", list_pending(g, name, limit) },
    } }
  end)
  return { map = {
    { "name", g.name }, { "last-delivered-id", ids.text(g.row.last) },
    { "entries-read", g.row.read or json.null }, { "lag", lag(g) }, { "pel-count", count_pending(g) },
    { "pending", list_pending(g, nil, limit) }, { "consumers", consumers },
  } }
end

-- parse_full reads FULL [COUNT n], and returns the limit of lists, or nil if there is none.
local function parse_full(full, word, count, extra)
  if full:lower() ~= "full" or word and (word:lower() ~= "count" or not count) or extra then
    groups.wrong_options("XINFO", "stream")
  end
  count = parse.integer(count or "-1")
  return count < 0 and 10 or count > 0 and math.min(count, 2 ^ 53) or nil
end

local function describe_stream(key, ...)
  local s = need_stream(key)
  local head, length = s.head, s.entries:len()
  local blocks = math.ceil(length / head.block) -- there is no such tree; these are estimates
  local map = {
    { "length", length }, { "radix-tree-keys", blocks }, { "radix-tree-nodes", blocks + 1 },
    { "last-generated-id", ids.text(head.last) }, { "max-deleted-entry-id", ids.text(head.deleted) },
    { "entries-added", head.added }, { "recorded-first-entry-id", ids.text(streams.first(s)) },
  }
  local function add(name, value) map[#map + 1] = { name, value or json.null } end
  if ... then
    local limit = parse_full(...)
    add("entries", streams.range(s, { limit = limit }))
    add("groups", each_group(s, function(g) return describe_fully(g, limit) end))
  else
    add("groups", groups.rows(key):len())
    add("first-entry", streams.range(s, { limit = 1 })[1])
    add("last-entry", streams.range(s, { limit = 1, reverse = true })[1])
  end
  return { map = map }
end

local function describe_groups(key)
  return each_group(need_stream(key), function(g)
    return { map = {
      { "name", g.name }, { "consumers", g.consumers:count(groups.all(g)) }, { "pending", count_pending(g) },
      { "last-delivered-id", ids.text(g.row.last) }, { "entries-read", g.row.read or json.null },
      { "lag", lag(g) },
    } }
  end)
end

local function describe_consumers(key, group)
  local g = groups.need_in(need_stream(key), group)
  return each_consumer(g, function(name, seen)
    return { map = {
      { "name", name }, { "pending", count_pending(g, name) }, { "idle", math.max(0, ctx.now() - seen) },
    } }
  end)
end

local XINFO = {
  stream = { least = 1, f = describe_stream },
  groups = { least = 1, most = 1, f = describe_groups },
  consumers = { least = 2, most = 2, f = describe_consumers },
  help = groups.help { "XINFO STREAM key [FULL [COUNT n]]", "XINFO GROUPS key", "XINFO CONSUMERS key group" },
}

function db.queries.xinfo(subcommand, ...)
  return groups.dispatch("xinfo", XINFO, subcommand, select("#", ...))(...)
end

local function is_count(n) return type(n) == "number" and n >= 0 and n <= 2 ^ 53 and n % 1 == 0 end

-- check_group raises an error unless a group is valid. It returns the number of its rows.
local function check_group(g, numbers)
  local row, all = g.row, groups.all(g)
  assert(type(g.name) == "string" and ids.is_valid(row.last) and is_count(row.read or 0))
  assert(is_count(row.number) and row.number <= g.stream.head.groups and not numbers[row.number])
  numbers[row.number] = true
  for _, returned in ipairs(row.returned or {}) do assert(ids.is_valid(returned[1])) end
  for _, seen in g.consumers:pairs(g.tag, g.stop) do assert(is_count(seen)) end
  for key, p in g.pending:pairs(g.tag, g.stop) do
    assert(ids.is_valid(groups.untag(g, key)) and is_count(p.time) and is_count(p.count))
    assert(g.consumers:has(p.consumer) and p.consumer:sub(1, #g.tag) == g.tag)
  end
  return g.consumers:count(all) + g.pending:count(all)
end

db.checks[db.STREAM] = function(key)
  local s, numbers = streams.open(key), {}
  local head, rows = s.head, groups.consumers(key):len() + groups.pending(key):len()
  assert(ids.is_valid(head.last) and ids.is_valid(head.deleted) and is_count(head.groups))
  assert(is_count(head.added) and head.added >= s.entries:len() and is_count(head.block) and head.block > 0)
  for id, fields in s.entries:pairs() do
    assert(ids.is_valid(id) and id > ids.MIN and id <= head.last and #fields > 0 and #fields % 2 == 0)
    for _, text in pairs(fields) do assert(type(text) == "string") end
  end
  for _, n in ipairs(each_group(s, function(g) return check_group(g, numbers) end)) do rows = rows - n end
  assert(rows == 0, "rows without a group")
  head.announced = ctx.index() -- the dump may be from another log
  streams.save(s)
end
