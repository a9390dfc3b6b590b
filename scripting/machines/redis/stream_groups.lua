-- Consumer groups of streams, and the entries that are pending in them.
--
-- A group has a tag that no other group of its stream has had. The keys of its consumers and of its
-- pending entries begin with it, and `stop` is greater than all of those.

local db, parse, reply = require "db", require "parse", require "reply"
local ids, streams = require "stream_ids", require "streams"
local commands, queries, STREAM = db.commands, db.queries, db.STREAM

local rows = db.owned("stream_groups", {}, STREAM)         -- name -> {number, last, read, returned}
local consumers = db.owned("stream_consumers", {}, STREAM) -- tag .. name -> when it was last seen
local pending = db.owned("stream_pending", {               -- tag .. id -> {consumer, time, count}
  indexes = { consumer = { "consumer" } },
}, STREAM)

local groups = { rows = rows, consumers = consumers, pending = pending }

-- open returns a group of a stream, or nil if either does not exist. Its row has the id that was
-- delivered last, and how many entries the stream had had by then, unless that is unknown.
function groups.open(s, name)
  local row = s and rows(s.key):get(name)
  return row and {
    stream = s, name = name, row = row, tag = row.number .. ":", stop = row.number .. ";",
    consumers = consumers(s.key), pending = pending(s.key),
  }
end

function groups.save(g) rows(g.stream.key):set(g.name, g.row) end

-- need returns the group of a key. `where` ends the message if there is none.
function groups.need(key, name, where)
  return groups.open(streams.open(key), name)
    or fail("nogroup", ("No such key '%s' or consumer group '%s'%s"):format(key, name, where or ""))
end

-- need_in is need for a stream that exists.
function groups.need_in(s, name)
  return groups.open(s, name)
    or fail("nogroup", ("No such consumer group '%s' for key name '%s'"):format(name, s.key))
end

-- all returns the options that select all consumers, or all pending entries.
function groups.all(g) return { from = g.tag, to = g.stop } end

-- select returns the options for the pending entries of a consumer, or of all, within an interval.
function groups.select(g, consumer, interval)
  interval = interval or { from = ids.MIN, to = ids.MAX }
  return {
    by = consumer and "consumer", prefix = consumer and { g.tag .. consumer },
    from = g.tag .. interval.from, to = g.tag .. interval.to, open = interval.open,
  }
end

-- untag returns the name or the id in a key.
function groups.untag(g, key) return key:sub(#g.tag + 1) end

-- see notes that a consumer is active, and creates it if necessary.
function groups.see(g, consumer)
  if not g.consumers:has(g.tag .. consumer) then db.notify("t", "xgroup-createconsumer", g.stream.key) end
  g.consumers:set(g.tag .. consumer, ctx.time())
end

-- assign makes an entry pending for a consumer.
function groups.assign(g, id, consumer, time, count)
  g.pending:set(g.tag .. id, { consumer = g.tag .. consumer, time = time, count = count })
end

-- entries_until returns how many entries a stream had had with an id, or nil if that is unknown.
-- `first` is the id of its first entry.
function groups.entries_until(s, first, id)
  local head, length = s.head, s.entries:len()
  if head.added == 0 or id == head.last or length == 0 and id < head.last then return head.added end
  if id > head.last or id > first or head.deleted >= first then return nil end
  return head.added - length + (id == first and 1 or 0)
end

-- has_gap reports whether XDEL may have deleted an entry from an id on.
function groups.has_gap(s, first, id)
  return first ~= ids.MIN and s.head.deleted >= first and s.head.deleted >= id
end

-- dispatch returns the handler of a subcommand. A handler is {least, most, f}, with the numbers of
-- arguments of f.
function groups.dispatch(command, handlers, word, n)
  local handler = handlers[word:lower()]
    or fail("err", ("unknown subcommand '%.128s'. Try %s HELP."):format(word, command:upper()))
  if n < handler.least or n > (handler.most or n) then parse.wrong_count(command .. "|" .. word:lower()) end
  return handler.f
end

function groups.wrong_options(command, word)
  fail("err", ("unknown subcommand or wrong number of arguments for '%s'. Try %s HELP."):format(word, command))
end

-- help returns the handler of HELP.
function groups.help(lines)
  for i, line in ipairs(lines) do lines[i] = { ok = line } end
  return { least = 0, most = 0, f = function() return lines end }
end

local function need_stream(key)
  return streams.open(key) or fail("err", "The XGROUP subcommand requires the key to exist. Note that "
    .. "for CREATE you may want to use the MKSTREAM option to create an empty stream automatically.")
end

-- parse_options reads those of CREATE or SETID, and returns ENTRIESREAD and MKSTREAM.
local function parse_options(word, args, known)
  local ok, options = pcall(parse.options, args, known)
  if not ok then groups.wrong_options("XGROUP", word) end
  local read = streams.counter(options.entriesread or "-1")
  if read < -1 then fail("err", "value for ENTRIESREAD must be positive or -1") end
  return read >= 0 and read or nil, options.mkstream
end

local function create(key, name, id, ...)
  local read, may_create = parse_options("create", { ... }, { entriesread = 1, mkstream = 0 })
  local s = may_create and (streams.open(key) or streams.create(key)) or need_stream(key)
  local last = id == "$" and s.head.last or ids.parse(id)
  if rows(key):has(name) then fail("busygroup", "Consumer Group name already exists") end
  s.head.groups = s.head.groups + 1
  streams.save(s)
  rows(key):set(name, { number = s.head.groups, last = last, read = read })
  db.notify("t", "xgroup-create", key)
  return reply.OK
end

local function set_id(key, name, id, ...)
  local read = parse_options("setid", { ... }, { entriesread = 1 })
  local g = groups.need_in(need_stream(key), name)
  g.row.last, g.row.read = id == "$" and g.stream.head.last or ids.parse_any(id), read
  g.row.returned = nil
  groups.save(g)
  db.notify("t", "xgroup-setid", key)
  return reply.OK
end

local function destroy(key, name)
  local g = groups.open(need_stream(key), name)
  if not g then return 0 end
  g.pending:remove(groups.all(g))
  g.consumers:remove(groups.all(g))
  rows(key):delete(name)
  db.announce(key, STREAM) -- its waiting consumers get an error
  db.notify("t", "xgroup-destroy", key)
  return 1
end

local function create_consumer(key, name, consumer)
  local g = groups.need_in(need_stream(key), name)
  if g.consumers:has(g.tag .. consumer) then return 0 end
  groups.see(g, consumer)
  return 1
end

local function delete_consumer(key, name, consumer)
  local g = groups.need_in(need_stream(key), name)
  if not g.consumers:has(g.tag .. consumer) then return 0 end
  g.consumers:delete(g.tag .. consumer)
  db.notify("t", "xgroup-delconsumer", key)
  return g.pending:remove(groups.select(g, consumer))
end

local XGROUP = {
  create = { least = 3, f = create },
  setid = { least = 3, f = set_id },
  destroy = { least = 2, most = 2, f = destroy },
  createconsumer = { least = 3, most = 3, f = create_consumer },
  delconsumer = { least = 3, most = 3, f = delete_consumer },
  help = groups.help {
    "XGROUP CREATE key group id|$ [MKSTREAM] [ENTRIESREAD n]", "XGROUP SETID key group id|$ [ENTRIESREAD n]",
    "XGROUP DESTROY key group", "XGROUP CREATECONSUMER key group consumer",
    "XGROUP DELCONSUMER key group consumer",
  },
}

function commands.xgroup(subcommand, ...)
  return groups.dispatch("xgroup", XGROUP, subcommand, select("#", ...))(...)
end

function commands.xack(key, group, id1, ...)
  local g, n = groups.open(streams.open(key), group), 0
  if not g then return 0 end
  for _, id in ipairs(ids.parse_all { id1, ... }) do
    if g.pending:has(g.tag .. id) then
      g.pending:delete(g.tag .. id)
      n = n + 1
    end
  end
  return n
end

-- summary is XPENDING without a range.
local function summary(g)
  local all, counts = groups.all(g), {}
  local n = g.pending:count(all)
  if n == 0 then return { 0, json.null, json.null, reply.NO_ARRAY } end
  for _, key in ipairs(g.consumers:keys(all)) do
    local count = g.pending:count { by = "consumer", prefix = { key } }
    if count > 0 then counts[#counts + 1] = { groups.untag(g, key), tostring(count) } end
  end
  all.limit = 1
  local first = g.pending:keys(all)[1]
  all.reverse = true
  return { n, ids.text(groups.untag(g, first)), ids.text(groups.untag(g, g.pending:keys(all)[1])), counts }
end

local PAGE = 100

function queries.xpending(key, group, ...)
  local n, word, idle_text = select("#", ...), ...
  if n == 0 then return summary(groups.need(key, group)) end
  if n < 3 or n > 6 then parse.syntax_error() end
  local has_idle = word:lower() == "idle"
  local least_idle = has_idle and parse.integer(idle_text) or 0
  local start, stop, count, consumer = select(has_idle and 3 or 1, ...)
  count = streams.limit(count or parse.syntax_error())
  local interval = ids.interval(start, stop)
  local g, now, list = groups.need(key, group), ctx.now(), {}
  local options = groups.select(g, consumer, interval)
  options.skip, options.limit = 0, least_idle > 0 and PAGE or count
  repeat
    local page = g.pending:range(options)
    for _, row in ipairs(page) do
      local p, idle = row[2], math.max(0, now - row[2].time)
      if idle >= least_idle and #list < count then
        list[#list + 1] = { ids.text(groups.untag(g, row[1])), groups.untag(g, p.consumer), idle, p.count }
      end
    end
    options.skip = options.skip + #page
  until #list == count or #page < options.limit
  return list
end

return groups
