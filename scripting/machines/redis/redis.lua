-- redis: the commands of Redis 7, for `tidelock node --script redis`. See docs/clients/redis.md.

-- Read db.lua for the data and reply.lua for the results, then the file of any type. The named
-- parameters of a function are the arguments that its command requires. A first parameter that is
-- called `key` is the only key that a query reads: client tracking relies on that.

local db, names, notify = require "db", require "names", require "notify"
local blocking, versions, watch = require "blocking", require "versions", require "watch"

require "strings"
require "bits"
require "bitfield"
require "counters"
require "lcs"
require "keys"
require "dump"
require "expiry"
require "scan"
require "sort"
require "hashes"
require "lists"
require "sets"
require "zsets"
require "zranges"
require "zcombine"
require "pops"
require "streams"
require "stream_groups"
require "stream_reads"
require "stream_info"

function db.commands.publish(channel, message)
  emit(channel, message)
  return { subscribers = channel }
end

db.commands.set_keyspace_events, db.queries.get_keyspace_events = notify.set, notify.get
db.internal.report_expired = notify.report_expired
db.internal.redis_subscribers_announced = require("subscribers").announced
for _, name in ipairs { "keyspace", "set_keyspace_events", "get_keyspace_events" } do
  db.private[name] = true
end

require "scripts" -- last: it offers the commands above to scripts

for _, functions in ipairs { db.commands, db.queries } do
  for _, f in pairs(functions) do strict(f) end
end

db.queries.watch = watch.query
for name, f in pairs(blocking.commands) do db.commands[name] = f end

-- put is that of the key-value machine: it takes any value, and get returns it as it was.
function db.commands.put(key, value)
  if key == nil or value == nil then fail("bad_arguments", "put needs a key and a value") end
  db.replace(tostring(key), type(value) == "string" and value or { value })
  return "OK"
end

return {
  name = "redis",
  version = 6,
  limits = { steps = 50000000, bytes = 512 * 1024 * 1024 },
  commands = db.commands,
  queries = db.queries,
  internal = db.internal,
  migrations = versions,

  invariant = function()
    blocking.check()
    for name, value in names.rows:pairs() do
      local elements = type(value) == "number" and db.elements[db.kind_of(value)]
      assert(not elements or elements:of(name):first(), name .. " is empty")
      if elements and value < 0 then
        for _, row in elements:of(name):pairs() do value = value + #row end
        assert(value == 0, name .. " has the wrong length")
      end
    end
  end,
}
