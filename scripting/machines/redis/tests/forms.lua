-- Long keys and elements, packed hashes and lists, and databases.

local LONG = string.rep("x", 5000)

-- within runs a command in another database.
local function within(t, database, ...)
  return t.call("eval", "redis.call('select', KEYS[1]) return redis.call(unpack(ARGV))", 1, database, ...)
end

return {
  ["long members with equal scores are in the order of their bytes"] = function(t)
    local want = { LONG:sub(1, 984), LONG:sub(1, 4096) }
    for letter in ("abcdefghijklmnopqrst"):gmatch(".") do want[#want + 1] = LONG .. letter end
    want[#want + 1] = "y"
    for i = #want, 1, -1 do t.call("zadd", "z", 1, want[i]) end
    t.restore()
    t.equal(t.query("zrange", "z", 0, -1), want)
    t.equal(t.query("zrevrange", "z", 2, 3), { want[21], want[20] })
    t.equal({ t.query("zrank", "z", want[9]), t.query("zrevrank", "z", want[9]) }, { 8, 14 })
    t.equal(t.query("zrangebylex", "z", "(" .. want[4], "[" .. want[6]), { want[5], want[6] })
    t.equal(t.call("zremrangebylex", "z", "-", "(" .. want[7]), 6)
    t.equal(t.call("zpopmin", "z")[1], want[7])
    t.equal(t.query("zscan", "z", 0, "match", "*k", "count", 99), { "0", { LONG .. "k", "1" } })
  end,

  ["the name of a long member is not that member"] = function(t)
    local name = LONG:sub(1, 984) .. t.query("eval_ro", "return redis.sha1hex(ARGV[1])", 0, LONG)
    t.call("sadd", "s", LONG)
    t.equal({ t.query("sismember", "s", name), t.call("srem", "s", name) }, { false, 0 })
    t.fails("err", "sadd", "s", name)
  end,

  ["long members meet short ones"] = function(t)
    t.call("sadd", "long", LONG, "a")
    t.call("sadd", "short", "a")
    t.equal(t.call("sdiffstore", "d", "long", "short"), 1)
    t.call("restore", "copy", 0, t.query("dump", "d"))
    t.equal({ t.call("spop", "copy"), t.query("exists", "copy") }, { LONG, 0 })
  end,

  ["a hash outgrows its packed form"] = function(t)
    for _, pair in ipairs { { LONG, "v" }, { "f", LONG }, { "f", "\255" }, { "a\2541\255b", "v" } } do
      t.call("del", "h")
      t.call("hset", "h", "a", 1, "b", 2)
      t.call("pexpire", "h", 500)
      t.equal(t.query("hexists", "h", pair[1]), false)
      t.equal(t.call("hset", "h", pair[1], pair[2]), 1)
      t.equal(t.query("hmget", "h", "a", "b", pair[1]), { "1", "2", pair[2] })
      t.equal({ t.query("hlen", "h"), t.query("pttl", "h") }, { 3, 500 })
    end
  end,

  ["both forms of lists behave like an array"] = function(t)
    for _, first in ipairs { "short", LONG } do
      local want = { first }
      t.call("del", "l")
      t.call("rpush", "l", first)
      for i = 1, 150 do
        local item, at = (i % 7 == 0 and LONG:sub(1, 300) or "") .. i, math.random(#want)
        if i % 5 == 0 then
          t.call("lrem", "l", i % 3 - 1, table.remove(want, at))
        elseif i % 5 == 1 then
          t.call("linsert", "l", "before", want[at], item)
          table.insert(want, at, item)
        elseif i % 5 == 2 then
          t.call("lset", "l", at - 1, item)
          want[at] = item
        else
          t.call(i % 2 == 0 and "lpush" or "rpush", "l", item)
          table.insert(want, i % 2 == 0 and 1 or #want + 1, item)
        end
        t.equal(t.query("lrange", "l", at - 1, -1), { unpack(want, at) })
      end
      t.call("restore", "l", 0, t.query("dump", "l"), "replace")
      t.equal(t.call("lpop", "l", 999), want)
    end
  end,

  ["a list frees its long items"] = function(t)
    t.call("rpush", "l", "a")
    local bytes = t.query("memory", "usage", "l")
    t.call("rpush", "l", LONG, LONG, LONG .. "y", LONG)
    t.call("rpop", "l")
    t.call("lrem", "l", 1, LONG .. "y")
    t.call("lset", "l", 1, "b")
    t.call("ltrim", "l", 0, 0)
    t.equal(t.query("memory", "usage", "l"), bytes)
  end,

  ["keys may be long"] = function(t)
    t.call("mset", LONG .. "a", 1, LONG .. "b", 2)
    t.call("rename", LONG .. "a", LONG .. "c")
    t.call("move", LONG .. "b", 1)
    t.equal(t.query("keys", "x*"), { LONG .. "c" })
    t.equal(within(t, 1, "randomkey"), LONG .. "b")
  end,

  ["no key reaches into another database"] = function(t)
    local name = string.rep("\255", 8) .. "\1k"
    within(t, 1, "set", "k", "one")
    t.equal(t.query("get", name), nil)
    t.call("set", name, "zero")
    t.equal({ t.query("keys", "*"), t.query("scan", 0) }, { { name }, { "0", { name } } })
    t.equal(within(t, 1, "keys", "*"), { "k" })
  end,

  ["scan and keyspace tell databases apart"] = function(t)
    for i = 1, 120 do
      t.call("set", "zero" .. i, "v")
      within(t, 4, "set", i, "v", unpack(i <= 70 and { "ex", 9 } or {}))
    end
    t.call("setex", "last", 9, "v")
    t.equal(t.query("keyspace"), { { 0, 121, 1 }, { 4, 120, 70 } })
    t.call("swapdb", 0, 4)
    t.equal(t.query("keyspace"), { { 0, 120, 70 }, { 4, 121, 1 } })
    local cursor, sum = "0", 0
    repeat
      local page = t.query("scan", cursor)
      cursor = page[1]
      for _, key in ipairs(page[2]) do sum = sum + key end
    until cursor == "0"
    t.equal(sum, 120 * 121 / 2)
  end,
}
