-- redis: the commands of Redis 7, for `raft-node --script redis`. docs/redis.md is the manual.
--
-- Read db.lua for the data and reply.lua for the results, then the file of any type. The named
-- parameters of a function are the arguments that its command requires. A first parameter that is
-- called `key` is the only key that a query reads: client tracking relies on that.

local db = require "db"

require "strings"
require "counters"
require "lcs"
require "keys"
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

function db.commands.publish(channel, message)
  emit(channel, message)
  return { subscribers = channel }
end

require "scripts" -- last: it offers the commands above to scripts

for _, functions in ipairs { db.commands, db.queries } do
  for _, f in pairs(functions) do strict(f) end
end

-- put is that of the key-value machine: it takes any value, and get returns it as it was.
function db.commands.put(key, value)
  if key == nil or value == nil then fail("bad_arguments", "put needs a key and a value") end
  db.replace(tostring(key), type(value) == "string" and value or { value })
  return "OK"
end

return {
  name = "redis",
  version = 1,
  limits = { steps = 50000000, bytes = 512 * 1024 * 1024 },
  commands = db.commands,
  queries = db.queries,

  invariant = function()
    for key, value in db.keys:pairs() do
      if type(value) == "number" then assert(db.read(key, value):first(), key .. " is empty") end
    end
  end,
}
