-- kv: what its commands promise, and a workload on a few keys.

local function key(random) return random { "a", "b", "c", 1, 2 } end

return {
  tests = {
    ["a value comes back"] = function(t)
      t.equal(t.call("put", "x", "1"), "OK")
      t.call("put", "list", { 1, { deep = true } })
      t.equal(t.query("get", "x"), "1")
      t.equal(t.query("get", "list"), { 1, { deep = true } })
      t.equal(t.query("get", "y"), nil)
    end,

    ["del tells whether there was something"] = function(t)
      t.call("put", "x", false)
      t.equal(t.query("has", "x"), true)
      t.equal(t.call("del", "x"), true)
      t.equal(t.call("del", "x"), false)
      t.equal(t.query("has", "x"), false)
    end,

    ["put wants a value"] = function(t)
      t.fails("bad_arguments", "put", "x")
      t.fails("bad_arguments", "put", "x", 1, 2)
      t.fails("error", "put", {}, 1)
      t.equal(t.query("len"), 0)
    end,

    ["put_all puts everything"] = function(t)
      t.call("put", "x", 0)
      t.equal(t.call("put_all", { x = "1", y = { 2 }, [3] = false }), "OK")
      t.equal(t.query("range"), { { 3, false }, { "x", "1" }, { "y", { 2 } } })
      t.equal(t.call("put_all", { "one", "two" }), "OK")
      t.equal(t.query("range", 1, 3), { { 1, "one" }, { 2, "two" } })
      t.call("put_all", {})
      t.equal(t.query("len"), 5)
    end,

    ["put_all puts everything or nothing"] = function(t)
      t.fails("bad_arguments", "put_all")
      t.fails("error", "put_all", "x")
      t.fails("bad_arguments", "put_all", { 1 }, 2)
      t.equal(t.query("len"), 0)
    end,

    ["cas writes only over the value that it is given"] = function(t)
      t.call("cas", "x", nil, "1")
      t.call("cas", "x", "1", "2")
      t.fails("conflict", "cas", "x", "1", "3")
      t.fails("conflict", "cas", "x", nil, "3")
      t.equal(t.query("get", "x"), "2")
      t.call("cas", "x", "2", nil)
      t.equal(t.query("has", "x"), false)
    end,

    ["incr counts from zero, and numbers only"] = function(t)
      t.equal(t.call("incr", "n"), 1)
      t.equal(t.call("incr", "n", 41), 42)
      t.equal(t.call("incr", "n", -0.5), 41.5)
      t.call("put", "s", "text")
      t.fails("not_a_number", "incr", "s")
    end,

    ["incr refuses what it could not count"] = function(t)
      t.call("put", "n", 2 ^ 53 - 2)
      t.equal(t.call("incr", "n"), 2 ^ 53 - 1)
      t.fails("out_of_range", "incr", "n")
      t.fails("out_of_range", "incr", "n", 2)
      t.equal(t.query("get", "n"), 2 ^ 53 - 1)
      t.equal(t.call("incr", "n", -1), 2 ^ 53 - 2)
      t.call("put", "n", 1 - 2 ^ 53)
      t.fails("out_of_range", "incr", "n", -1)
      t.call("put", "n", 2 ^ 52)
      t.fails("out_of_range", "incr", "n", 0.25)
      t.equal(t.call("incr", "n", 0), 2 ^ 52)
      t.fails("out_of_range", "incr", "n", 0 / 0)
    end,

    ["keys are in order, integers before strings"] = function(t)
      for _, k in ipairs { "b", 10, "a", 9, "aa", "1", -1 } do t.call("put", k, true) end
      t.equal(t.query("keys"), { -1, 9, 10, "1", "a", "aa", "b" })
      t.equal(t.query("keys", 9, "aa"), { 9, 10, "1", "a" })
      t.equal(t.query("range", "a", nil, 2), { { "a", true }, { "aa", true } })
      t.equal(t.query("len"), 7)
    end,

    ["incr and cas take text that is a number"] = function(t)
      t.call("put", "x", "1")
      t.equal(t.call("incr", "x"), 2)
      t.equal(t.query("get", "x"), "2")
      t.call("cas", "x", 2, 3)
      t.call("cas", "x", "3", "1.50")
      t.fails("conflict", "cas", "x", "1.5", 0)
      t.call("cas", "x", 1.5, "9007199254740993")
      t.fails("conflict", "cas", "x", 2 ^ 53, 0)
      for _, text in ipairs { "9007199254740993", "", " 1", "0x10", "inf", "nan", "1e999", "1-1" } do
        t.call("put", "x", text)
        t.fails("not_a_number", "incr", "x")
        t.fails("conflict", "cas", "x", nil, 0)
      end
    end,

    ["a key expires"] = function(t)
      t.call("put_with", "x", 1, 1000)
      t.call("put_with", "y", 1, "5000")
      t.advance(900)
      t.call("del", "z") -- queries have the time of the last command
      t.equal(t.query("entry", "x").ttl_ms, 100)
      t.advance(100)
      t.equal(t.query("keys"), { "y" })
      for _, ttl in ipairs { 0, -1, 0.5, "soon", 2 ^ 52, false } do
        t.fails("bad_arguments", "put_with", "x", 1, ttl)
        t.fails("bad_arguments", "set_ttl", "y", ttl)
      end
    end,

    ["put ends a time to live, and incr and cas keep it"] = function(t)
      for _, k in ipairs { "put", "all", "with", "ttl", "incr", "cas" } do t.call("put_with", k, 1, 1000) end
      t.call("put", "put", "2")
      t.call("put_all", { all = "2" })
      t.call("put_with", "with", 2)
      t.equal(t.call("set_ttl", "ttl"), true)
      t.equal(t.call("set_ttl", "none", 5), false)
      t.call("incr", "incr")
      t.call("cas", "cas", 1, 2)
      t.advance(1000)
      t.equal(t.query("keys"), { "all", "put", "ttl", "with" })
    end,

    ["a revision never comes back"] = function(t)
      local first = t.call("put_with", "x", "a", nil, 0)
      t.equal(t.query("entry", "x"), { key = "x", value = "a", revision = first })
      t.fails("conflict", "put_with", "x", "b", nil, 0)
      t.call("put", "x", "a")
      t.fails("conflict", "put_with", "x", "b", nil, first)
      t.fails("conflict", "del_if", "x", first)
      t.fails("bad_arguments", "del_if", "x")
      local second = t.query("entry", "x").revision
      t.equal(t.call("del_if", "x", second), true)
      t.equal(t.query("entry", "x"), nil)
      t.fails("conflict", "put_with", "x", "b", nil, second)
    end,

    ["a prefix is read in pages"] = function(t)
      for _, k in ipairs { 1, 2, "a", "a/", "a/1", "a/\255", "a0", "\255", "\255\255x" } do t.call("put", k, 0) end
      t.equal(t.query("list_keys", "a/", nil, 2), { keys = { "a/", "a/1" }, next = "a/\255" })
      t.equal(t.query("list_keys", "a/", "a/\255", 2), { keys = { "a/\255" } })
      t.equal(t.query("list_keys", "a/", 1, 1).keys, { "a/" })
      t.equal(t.query("list_keys", "a/", "b"), { keys = {} })
      t.equal(t.query("list_keys", "a/\255").keys, { "a/\255" })
      t.equal(t.query("list_keys", "\255").keys, { "\255", "\255\255x" })
      t.equal(t.query("list_keys", nil, nil, 1), { keys = { 1 }, next = "~2" })
      t.equal(t.query("list", "a0").entries, { t.query("entry", "a0") })
      t.equal(t.call("del_prefix", "a/"), { deleted = 3, more = false })
      t.equal(t.query("len"), 6)
      t.fails("bad_arguments", "del_prefix")
    end,

    ["a page ends before it is too large"] = function(t)
      for _, k in ipairs { "a", "b", "c" } do t.call("put", k, { k:rep(200000) }) end
      t.call("put", "d", ("d"):rep(900000))
      t.equal(t.query("list").next, "c")
      t.equal(t.query("list", "", "c").next, "d")
      t.equal(#t.query("list", "", "d").entries, 1)
    end,

    ["a transaction makes all writes or none"] = function(t)
      local a = t.call("put_with", "a", { n = 1 })
      t.call("put", "b", "7")
      local writes = { { op = "put", key = "c", value = false, ttl_ms = 1000 }, { op = "del", key = "b" } }
      for _, c in ipairs {
        { key = "a", revision = 0 }, { key = "a", value = { n = 2 } }, { key = "b", value = 8 },
        { key = "c", value = false }, { key = "a", revision = a, value = 1 }, { lock = "l", token = 1 },
      } do
        t.fails("conflict", "txn", { { key = "c", revision = 0 }, c }, writes)
      end
      for _, c in ipairs { { key = "a" }, { key = "a", revison = 0 }, { revision = 0 }, { token = 1 }, 1 } do
        t.fails("bad_arguments", "txn", { c }, writes)
      end
      t.fails("bad_arguments", "txn", { key = "a", revision = 0 }, writes)
      local holds, fails = { key = "c", revision = 0 }, { key = "a", revision = 0 }
      t.fails("bad_arguments", "txn", { holds, nil, fails }, writes)
      t.fails("bad_arguments", "txn", {}, { writes[1], nil, writes[1] })
      t.fails("bad_arguments", "txn", {}, { writes[1], { op = "put", key = "d" } })
      t.fails("bad_arguments", "txn", {}, { writes[1], { op = "delete", key = "d" } })
      t.equal(t.query("keys"), { "a", "b" })
      local now = t.call("txn", { { key = "a", revision = a, value = { n = 1 } }, { key = "b", value = 7 } }, writes)
      t.equal(t.query("keys"), { "a", "c" })
      t.equal(t.query("entry", "c").revision, now)
      t.advance(1000)
      t.equal(t.query("keys"), { "a" })
    end,

    ["next is text, also for integer keys"] = function(t)
      local want = { -3, 2, 2^53 - 1, "2", "~2", "~~", "~~2" }
      for _, key in ipairs(want) do t.call("put", key, 1) end
      local got, from = {}, nil
      for i = 1, #want do
        local page = t.query("list_keys", "", from and tostring(from), 1)
        got[i], from = page.keys[1], page.next
      end
      t.equal(got, want)
      t.equal(from, nil)
    end,

    ["incr keeps all digits of text"] = function(t)
      t.call("put", "n", "9007199254740000")
      t.call("incr", "n")
      t.equal(t.query("get", "n"), "9007199254740001")
    end,

    ["a lock has one owner, and each a higher token"] = function(t)
      local ann = t.call("lock", "l", "ann", 1000)
      t.equal(t.call("lock", "l", "ann", 1000), ann)
      t.fails("held", "lock", "l", "bob", 1000)
      t.fails("not_held", "renew", "l", "bob", 1000)
      t.fails("not_held", "unlock", "l", "bob")
      t.advance(900)
      t.equal(t.call("renew", "l", "ann", 1000), ann)
      t.advance(900)
      t.equal(t.query("holder", "l").owner, "ann")
      t.call("txn", { { lock = "l", token = ann } }, {})
      t.advance(100)
      t.fails("not_held", "renew", "l", "ann", 1000)
      t.equal(t.call("lock", "l", "bob", 1000) > ann, true)
      t.fails("conflict", "txn", { { lock = "l", token = ann } }, {})
      t.call("unlock", "l", "bob")
      t.equal(t.query("holder", "l"), nil)
    end,

    ["an outage ends no lock, and its holder has a whole period to renew"] = function(t)
      local ann = t.call("lock", "kept", "ann", 1000)
      t.call("lock", "left", "bob", 1000)
      t.call("put_with", "key", 1, 1000)
      t.outage(60000)
      t.equal(t.query("has", "key"), false)
      t.advance(999)
      t.fails("held", "lock", "left", "eve", 1000)
      t.equal(t.call("renew", "kept", "ann", 1000), ann)
      t.advance(1)
      t.equal(t.query("holder", "left"), nil)
      t.equal(t.query("holder", "kept").owner, "ann")
    end,

    ["a snapshot holds everything"] = function(t)
      t.call("put", "x", { 1, 2.5, "three" })
      t.restore()
      t.equal(t.query("get", "x"), { 1, 2.5, "three" })
    end,
  },

  workload = function(random)
    local k = key(random)
    local items = { [key(random)] = random(3), [key(random)] = "all" }
    return random {
      { "put", k, random(3) }, { "put", k, random { "x", "y", true } }, { "del", k },
      { "cas", k, random(3), random(3) }, { "incr", k, random(-2, 2) },
      { "put_all", items }, { "put_with", k, random(3), random(500) }, { "del_prefix", "a" },
      { "txn", { { key = key(random), revision = 0 } }, { { op = "put", key = k, value = "txn" } } },
      { random { "lock", "renew" }, "l", random { "ann", "bob" }, random(500) },
    }
  end,
}
