return {
  ["keys reads many pages, with each kind of pattern"] = function(t)
    t.call("eval", "for i = 1, 2100 do redis.call('set', 'k' .. i, 'v') end", 0)
    t.call("mset", "\255", "v", ("\255"):rep(9), "v", "l", "v")
    for pattern, want in pairs {
      ["*"] = 2103, ["k*"] = 2100, ["*77"] = 21, ["*99*"] = 39, ["k7"] = 1, ["k?"] = 9, ["k*0*0"] = 39,
      ["\255*"] = 2, [""] = 0, ["**"] = 2103,
    } do
      t.equal(#t.query("keys", pattern), want, pattern)
    end
  end,

  ["sort orders equal weights by their elements"] = function(t)
    t.call("rpush", "l", "1.0", "2", "-0", "1", "0", "1", "-3")
    t.equal(t.call("sort", "l"), { "-3", "-0", "0", "1", "1", "1.0", "2" })
    t.equal(t.call("sort", "l", "desc", "limit", 1, 2), { "1.0", "1" })
    t.equal(t.call("sort", "l", "by", "none_*", "alpha", "limit", 0, 2), { "-0", "-3" })
  end,

  ["rename and copy keep elements and expiry"] = function(t)
    t.call("hset", "a", "f", "v")
    t.call("pexpire", "a", 50)
    t.call("rename", "a", "b")
    t.call("copy", "b", "c")
    t.restore()
    t.equal({ t.query("hget", "c", "f"), t.query("exists", "a", "b", "c") }, { "v", 2 })
    t.advance(50)
    t.equal(t.query("dbsize"), 0)
  end,

  ["expire has conditions"] = function(t)
    t.call("set", "k", "v")
    t.equal({ t.call("expire", "k", 9, "gt"), t.call("expire", "k", 9, "lt") }, { false, true })
    t.equal({ t.call("persist", "k"), t.call("persist", "k") }, { true, false })
  end,

  ["keys matches patterns"] = function(t)
    t.call("mset", "a.b", 1, "axb", 1, "a*b", 1, "abab", 1)
    t.equal(t.query("keys", "a.b"), { "a.b" })
    t.equal(t.query("keys", "a\\*?"), { "a*b" })
    t.equal(t.query("keys", "?[^*-.]b"), { "axb" })
    t.equal(t.query("keys", "*b*b"), { "abab" })
  end,

  ["scan returns each key once"] = function(t)
    for i = 1, 30 do t.call("set", i, "v") end
    local cursor, sum = "0", 0
    repeat
      local page = t.query("scan", cursor, "count", 7)
      cursor = page[1]
      for _, key in ipairs(page[2]) do sum = sum + key end
    until cursor == "0"
    t.equal(sum, 465)
  end,

  ["restore takes only valid dumps"] = function(t)
    t.call("zadd", "a", 1.5, "m")
    t.call("restore", "b", 0, t.query("dump", "a"))
    t.equal(t.query("zscore", "b", "m"), { double = 1.5 })
    t.fails("err", "restore", "c", 0, msgpack.pack { 4, { { "m", "no score" } } })
  end,

  ["sort reads other keys"] = function(t)
    t.call("sadd", "ids", 1, 2)
    t.call("mset", "age_1", 40, "age_2", 9)
    t.equal(t.call("sort", "ids", "by", "age_*", "get", "#", "get", "age_*"), { "2", "9", "1", "40" })
  end,
}
