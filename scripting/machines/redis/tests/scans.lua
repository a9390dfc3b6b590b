return {
  ["a small sorted set is scanned at once, by score"] = function(t)
    local want = {}
    for i = 1, 128 do
      t.call("zadd", "z", i, "m" .. i * 37 % 131)
      want[2 * i - 1], want[2 * i] = "m" .. i * 37 % 131, tostring(i)
    end
    t.equal(t.query("zscan", "z", 0, "count", 1), { "0", want })
    t.call("zadd", "z", 0, "one more")
    t.check(t.query("zscan", "z", 0)[1] ~= "0", "a large one has pages")
  end,

  ["a small set of integers is scanned at once, by value"] = function(t)
    local want = { "-9223372036854775808", "-10", "-9", "0", "9", "10", "9007199254740992", "9007199254740993" }
    t.call("sadd", "s", unpack(want))
    t.equal(t.query("sscan", "s", 0, "count", 1), { "0", want })
  end,

  ["a small hash is scanned at once, in the order of its fields"] = function(t)
    local want = {}
    for i = 1, 300 do
      want[2 * i - 1], want[2 * i] = "field" .. i * 37 % 301, "value" .. i
      t.call("hset", "h", want[2 * i - 1], want[2 * i])
    end
    t.call("restore", "copy", 0, t.query("dump", "h"))
    t.equal(t.query("hscan", "h", 0), { "0", want })
    t.equal(t.query("hscan", "copy", 0), { "0", want })
    t.call("hset", "h", "\255", "not packed")
    t.equal(#t.query("hscan", "h", 0)[2], 602)
  end,
}
