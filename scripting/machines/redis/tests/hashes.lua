return {
  ["a hash ends with its last field"] = function(t)
    t.equal(t.call("hset", "h", "b", 1, "a", 2, "b", 3), 2)
    t.equal(t.call("hincrby", "h", "a", 5), 7)
    t.equal(t.query("hgetall", "h"), { map = { { "b", "3" }, { "a", "7" } } })
    t.equal(t.call("hdel", "h", "a", "b", "c"), 2)
    t.equal(t.query("type", "h"), { ok = "none" })
  end,

  ["fields do not outlive their key"] = function(t)
    t.call("hset", "h", "old", 1)
    t.fails("wrongtype", "get", "h")
    t.call("set", "h", "text")
    t.fails("wrongtype", "hget", "h", "old")
    t.call("del", "h")
    t.call("hsetnx", "h", "new", 1)
    t.equal(t.query("hkeys", "h"), { "new" })
  end,
}
