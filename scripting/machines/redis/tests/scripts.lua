return {
  ["a script is kept by its hash"] = function(t)
    local sha = t.call("script", "load", "return {redis.call('INCRBY', KEYS[1], ARGV[1]), 2.9}")
    t.restore()
    t.equal(t.call("evalsha", sha, 1, "n", 5), { 5, 2 })
    t.call("script", "flush")
    t.fails("noscript", "evalsha", sha, 0)
  end,

  ["a script that fails leaves no trace"] = function(t)
    local r = t.call("eval", "redis.call('set', 'k', 1) redis.call('lpop', 'k')", 0)
    t.check(r.err:find("^WRONGTYPE"), r.err)
    t.equal(t.query("dbsize"), 0)
  end,

  ["a script gets replies as in RESP 2"] = function(t)
    t.call("zadd", "z", 1.5, "m")
    t.equal(t.call("eval", "return redis.call('zrange', 'z', 0, 0, 'withscores')", 0), { "m", "1.5" })
    t.equal(t.call("eval", "return tostring(redis.call('get', 'none'))", 0), "false")
  end,

  ["cmsgpack unpacks nil as nil"] = function(t)
    local text = "local a = cmsgpack.unpack(ARGV[1]) return { type(a[1]), a[2] }"
    t.equal(t.call("eval", text, 0, msgpack.pack { json.null, 7 }), { "nil", 7 })
  end,

  ["a job passes through cjson"] = function(t)
    local text = "local j = cjson.decode(ARGV[1]) j.tries = j.tries + 1 return cjson.encode(j)"
    t.equal(t.call("eval", text, 0, '{"tries":0,"note":null,"options":{},"id":1234567890123456789}'),
      '{"tries":1,"note":null,"options":{},"id":1.2345678901235e+18}')
  end,

  ["what a script sets ends with its run"] = function(t)
    local text = "return { cjson.encode(1 / 3), type(redis.call('get', 'none')), math.random(1e6) }"
    local seeded = "math.randomseed(10) math.random() cjson.encode_number_precision(2) redis.setresp(3) "
    t.equal(t.call("eval", seeded .. text, 0), { "0.33", "nil", 795807 })
    local r = t.query("eval_ro", text, 0)
    t.equal({ r[1], r[2] }, { "0.33333333333333", "boolean" })
  end,

  ["a script may ask for replies in RESP 3"] = function(t)
    t.call("hset", "h", "a", 1)
    t.equal(t.call("eval", "redis.setresp(3) return redis.call('hgetall', 'h').map.a", 0), "1")
    t.equal(t.call("eval", "return { map = { a = { set = { b = true } } } }", 0),
      { map = { { "a", { set = { "b" } } } } })
  end,

  ["flags of a script are enforced or refused"] = function(t)
    local sha = t.call("script", "load", "#!lua flags=allow-oom,no-writes\nreturn redis.call(unpack(ARGV))")
    t.check(t.call("evalsha", sha, 0, "set", "k", 1).err:find("not allowed from read%-only"))
    t.check(t.call("evalsha", sha, 0, "publish", "c", 1).err:find("not allowed from read%-only"))
    t.equal(t.query("evalsha_ro", sha, 0, "exists", "k"), 0)
    t.check(t.call("eval", "#!lua\nerror('x')", 0).err:find("user_script:2: x"))
    t.fails("err", "eval_ro", "#!lua\nreturn 1", 0)
    for _, line in ipairs { "#!lua flags=fast", "#!lua name=x", "#!js", "#!lua flags=no-writes," } do
      t.fails("err", "script", "load", line .. "\nreturn 1")
    end
  end,

  ["a script reaches nothing but commands"] = function(t)
    for text, why in pairs {
      ["return state"] = "nonexistent global variable 'state'",
      ["x = 1"] = "readonly table",
      ["redis.call = nil"] = "user_script:1",
      ["redis.call('eval', 'return 1', 0)"] = "not allowed from script",
      ["redis.call('xread', 'block', 0, 'streams', 's', '$')"] = "not allowed with BLOCK",
      ["cmsgpack.pack = nil"] = "readonly table",
      ["getmetatable(_G).x = 1"] = "readonly table",
      ["redis.call('rpush', 'l')"] = "Wrong number of args",
    } do
      t.check(t.call("eval", text, 0).err:find(why), text)
    end
    t.check(t.query("eval_ro", "redis.call('set', 'k', 1)", 0).err:find("not allowed from read%-only"))
  end,
}
