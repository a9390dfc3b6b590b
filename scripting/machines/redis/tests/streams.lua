local MOST = "18446744073709551615"

-- fill adds the entries 1-0 to n-0.
local function fill(t, key, n)
  for i = 1, n do t.call("xadd", key, i, "n", i) end
end

-- names returns the ids of a list of entries as one string.
local function names(entries)
  local list = {}
  for i, entry in ipairs(entries) do list[i] = entry[1] end
  return table.concat(list, " ")
end

local function read(t, consumer, id, count)
  local r = t.call("xreadgroup", "group", "g", consumer, "count", count or 0, "streams", "s", id)
  return r.keyed and names(r.keyed[1][2])
end

local function field(reply, name)
  for _, row in ipairs(reply.map) do
    if row[1] == name then return row[2] end
  end
end

return {
  ["ids of streams have 64 bits and only grow"] = function(t)
    t.equal(t.call("xadd", "s", "*", "a", 1), t.time() .. "-0")
    t.equal(t.call("xadd", "s", "*", "a", 1), t.time() .. "-1")
    t.call("xadd", "s", "9999999999999999999-9007199254740992", "a", 1)
    t.equal(t.call("xadd", "s", "*", "a", 1), "9999999999999999999-9007199254740993")
    t.call("xadd", "s", "9999999999999999999-" .. MOST, "a", 1)
    t.fails("err", "xadd", "s", "9999999999999999999-*", "a", 1)
    t.equal(t.call("xadd", "s", "*", "a", 1), "10000000000000000000-0")
    t.fails("err", "xadd", "s", "18446744073709551616-0", "a", 1)
    t.call("xadd", "s", MOST .. "-" .. MOST, "a", 1)
    t.check(t.fails("err", "xadd", "s", "*", "a", 1):find("exhausted"))
  end,

  ["ranges of a stream are ordered as numbers"] = function(t)
    fill(t, "s", 11)
    t.equal(names(t.query("xrange", "s", "(8", "+")), "9-0 10-0 11-0")
    t.equal(names(t.query("xrevrange", "s", "(11-0", "-", "count", 2)), "10-0 9-0")
    t.equal(t.query("xrange", "s", 2, 2), { { "2-0", { "n", "2" } } })
    t.equal(t.query("xrange", "s", 3, 2), {})
  end,

  ["an empty stream keeps its last id"] = function(t)
    fill(t, "s", 2)
    t.equal(t.call("xdel", "s", 1, 2, 3), 2)
    t.equal(t.query("type", "s"), { ok = "stream" })
    t.fails("err", "xadd", "s", 2, "a", 1)
    t.call("xsetid", "s", 1)
    t.equal(t.call("xadd", "s", "1-*", "a", 1), "1-1")
  end,

  ["an approximate trim removes blocks, which are short if entries are large"] = function(t)
    fill(t, "s", 250)
    t.equal(t.call("xtrim", "s", "maxlen", "~", 160), 0)
    t.equal(t.call("xtrim", "s", "maxlen", "~", 10, "limit", 199), 100)
    t.equal(t.call("xtrim", "s", "minid", 111), 10)
    for _ = 1, 5 do t.call("xadd", "large", "maxlen", "~", 2, "*", "a", ("x"):rep(5000)) end
    t.equal(t.query("xlen", "large"), 2)
  end,

  ["an entry is pending until it is acknowledged"] = function(t)
    fill(t, "s", 3)
    t.call("xgroup", "create", "s", "g", 0)
    t.equal(read(t, "ann", ">", 2), "1-0 2-0")
    t.equal(read(t, "bo", ">"), "3-0")
    t.equal(read(t, "bo", ">"), nil)
    t.restore()
    t.equal(read(t, "ann", 1), "2-0")
    t.advance(40)
    t.equal(t.call("xack", "s", "g", 1, 1), 1)
    t.equal(t.query("xpending", "s", "g"), { 2, "2-0", "3-0", { { "ann", "1" }, { "bo", "1" } } })
    t.equal(t.query("xpending", "s", "g", "-", "+", 9, "ann"), { { "2-0", "ann", 40, 2 } })
    t.equal(t.call("xgroup", "delconsumer", "s", "g", "bo"), 1)
    t.equal(t.query("xpending", "s", "g")[1], 1)
  end,

  ["only idle entries are claimed, and deleted ones are dropped"] = function(t)
    fill(t, "s", 250)
    t.call("xgroup", "create", "s", "g", 0)
    read(t, "ann", ">")
    t.advance(100)
    t.equal(t.call("xclaim", "s", "g", "bo", 101, 1), {})
    t.equal(names(t.call("xclaim", "s", "g", "bo", 100, 1)), "1-0")
    t.call("xdel", "s", 2)
    t.equal(t.call("xautoclaim", "s", "g", "cy", 100, 0, "count", 2, "justid"), { "4-0", { "3-0" }, { "2-0" } })
    t.equal(#t.query("xpending", "s", "g", "idle", 100, "-", "+", 1000), 247)
  end,

  ["groups of a stream are independent"] = function(t)
    fill(t, "s", 2)
    for i = 1, 11 do
      t.call("xgroup", "create", "s", "g" .. i, 0)
      t.call("xreadgroup", "group", "g" .. i, "ann", "count", 1, "streams", "s", ">")
    end
    t.call("xgroup", "destroy", "s", "g1")
    t.call("xgroup", "create", "s", "g1", "$")
    local list = t.query("xinfo", "groups", "s")
    t.equal({ field(list[1], "pending"), field(list[1], "lag") }, { 0, 0 })
    t.equal({ field(list[2], "name"), field(list[2], "pending"), field(list[2], "lag") }, { "g10", 1, 1 })
  end,

  ["a stream is copied, renamed, dumped and expired with its groups"] = function(t)
    fill(t, "s", 2)
    t.call("xgroup", "create", "s", "g", 0)
    read(t, "ann", ">", 1)
    local want = t.query("xinfo", "stream", "s", "full")
    t.call("copy", "s", "copy")
    t.call("rename", "copy", "renamed")
    t.call("restore", "restored", 0, t.query("dump", "renamed"))
    t.call("pexpire", "s", 10)
    t.advance(10)
    t.equal(t.query("xinfo", "stream", "restored", "full"), want)
    t.call("xadd", "s", 1, "a", 1)
    t.equal(t.query("xinfo", "groups", "s"), {})
    local damaged = t.query("dump", "renamed"):gsub("A2A0", "A2A ")
    t.fails("err", "restore", "damaged", 0, damaged)
  end,

  ["a script may add more entries than a command has events"] = function(t)
    fill(t, "s", 1)
    t.equal(t.call("eval", "for i = 1, 1500 do redis.call('xadd', 's', '*', 'i', i) end return 1", 0), 1)
    t.equal(t.query("xlen", "s"), 1501)
  end,
}
