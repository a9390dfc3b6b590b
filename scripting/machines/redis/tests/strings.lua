return {
  ["set with NX and PX is a lock"] = function(t)
    t.equal(t.call("set", "lock", "ann", "NX", "PX", 100), { ok = "OK" })
    t.equal(t.call("set", "lock", "bo", "nx", "px", 100), nil)
    t.advance(100)
    t.equal(t.call("set", "lock", "bo", "nx"), { ok = "OK" })
    t.equal(t.fails("err", "set", "lock", "cy", "nx", "xx"), "syntax error")
  end,

  ["set forgets the time to live unless it is kept"] = function(t)
    t.call("setex", "k", 10, "a")
    t.equal(t.call("set", "k", "b", "keepttl", "get"), "a")
    t.equal(t.query("ttl", "k"), 10)
    t.call("set", "k", "c")
    t.equal(t.query("ttl", "k"), -1)
  end,

  ["counters have 64 bits"] = function(t)
    t.equal(t.call("decr", "n"), -1)
    t.equal(t.call("incrby", "n", "9223372036854775807"), { integer = "9223372036854775806" })
    t.equal(t.fails("err", "incrby", "n", 2), "increment or decrement would overflow")
    t.call("set", "n", "0.1")
    t.equal(t.fails("err", "incr", "n"), "value is not an integer or out of range")
    t.equal(t.call("incrbyfloat", "n", "0.2"), "0.3")
  end,

  ["ranges and bits pad with zeros"] = function(t)
    t.equal(t.call("setrange", "k", 2, "ab"), 4)
    t.equal(t.call("setbit", "k", 1, 1), false)
    t.equal(t.query("getrange", "k", 0, -2), "@\0a")
    t.fails("err", "setrange", "k", 2 ^ 22, "x")
  end,

  ["lcs finds the common subsequence"] = function(t)
    t.call("mset", "a", "tidelock", "b", "timeclock")
    t.equal(t.query("lcs", "a", "b"), "tielock")
  end,

  ["put, get and del are those of the key-value machine"] = function(t)
    for _, value in ipairs { "text", 2, false, { ok = "no" } } do
      t.equal(t.call("put", "k", value), "OK")
      t.equal(t.query("get", "k"), value)
    end
    t.equal(t.query("mget", "k"), { '{"ok":"no"}' })
    t.equal({ t.call("del", "k"), t.call("del", "k") }, { true, false })
  end,

  ["arguments are checked for every API"] = function(t)
    t.fails("bad_arguments", "set", "k")
    t.fails("bad_arguments", "set", "k", {})
  end,
}
