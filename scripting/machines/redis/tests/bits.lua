return {
  ["bits are counted and found"] = function(t)
    t.call("set", "k", "\0\255\240" .. string.rep("\1", 20))
    t.equal({ t.query("bitcount", "k"), t.query("bitcount", "k", 5, 17, "bit") }, { 32, 10 })
    t.equal({ t.query("bitpos", "k", 1), t.query("bitpos", "k", 0, 1) }, { 8, 20 })
    t.call("set", "ones", "\255")
    t.equal({ t.query("bitpos", "ones", 0), t.query("bitpos", "ones", 0, 0, -1) }, { 8, -1 })
  end,

  ["bitop fills short strings with zeros"] = function(t)
    t.call("mset", "a", "\15\15", "b", "\255")
    t.equal(t.call("bitop", "xor", "c", "a", "b"), 2)
    t.equal(t.query("get", "c"), "\240\15")
  end,

  ["bitfield has 64 bits"] = function(t)
    t.equal(t.call("bitfield", "k", "set", "i64", 3, "9223372036854775806", "incrby", "i64", 3, 1,
      "overflow", "fail", "incrby", "i64", 3, 1, "overflow", "wrap", "incrby", "i64", 3, 1),
      { 0, { integer = "9223372036854775807" }, json.null, { integer = "-9223372036854775808" } })
    t.equal(t.call("bitfield", "k", "overflow", "sat", "incrby", "u4", "#0", 99), { 15 })
    t.fails("err", "bitfield_ro", "k", "set", "u4", 0, 1)
  end,
}
