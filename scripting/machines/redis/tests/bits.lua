return {
  ["bits are counted and found"] = function(t)
    t.call("set", "k", "\0\255\240" .. string.rep("\1", 20))
    t.equal({ t.query("bitcount", "k"), t.query("bitcount", "k", 5, 17, "bit") }, { 32, 10 })
    t.equal({ t.query("bitpos", "k", 1), t.query("bitpos", "k", 0, 1) }, { 8, 20 })
    t.call("set", "ones", "\255")
    t.equal({ t.query("bitpos", "ones", 0), t.query("bitpos", "ones", 0, 0, -1) }, { 8, -1 })
  end,

  ["a long string in pieces reads as if it were whole"] = function(t)
    local model, seed = "", 1
    local function draw(n)
      seed = seed * 16807 % 2147483647
      return seed % n
    end
    local function put(offset, part)
      model = model .. ("\0"):rep(offset + #part - #model)
      model = model:sub(1, offset) .. part .. model:sub(offset + #part + 1)
    end
    for step = 1, 200 do
      local offset, part = draw(step * 200), string.char(1 + draw(255)):rep(1 + draw(3) * draw(2500))
      offset = draw(2) == 0 and offset - offset % 2048 or offset
      local way = draw(4)
      if way == 0 then
        put(#model, part)
        t.equal(t.call("append", "k", part), #model)
      elseif way == 1 then
        put(offset, part)
        t.equal(t.call("setrange", "k", offset, part), #model)
      elseif way == 2 then
        local byte = model:byte(offset + 1) or 0
        put(offset, string.char(bit.bor(byte, 1)))
        t.equal(t.call("setbit", "k", 8 * offset + 7, 1), byte % 2 == 1)
      else
        put(offset + 2047, "ab")
        t.call("bitfield", "k", "set", "u16", 8 * (offset + 2047), 0x6162)
      end
      t.equal(t.query("getrange", "k", offset, offset + 4096), model:sub(offset + 1, offset + 4097))
    end
    t.call("copy", "k", "c")
    t.call("restore", "r", 0, t.query("dump", "k"))
    t.equal(t.query("mget", "k", "c", "r"), { model, model, model })
    t.equal({ t.query("get", "k"), t.query("strlen", "k"), t.query("type", "k") }, { model, #model, { ok = "string" } })
    t.equal(t.query("bitcount", "k"), t.query("bitcount", "r"))
    t.fails("wrongtype", "lpush", "k", "x")
    t.call("set", "k", "short")
    t.call("setrange", "k", 20000, "x")
    t.equal(t.query("get", "k"), "short" .. ("\0"):rep(19995) .. "x")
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
