local function values(t, topic)
  local list = {}
  for i, event in ipairs(t.events(topic)) do list[i] = event[2] end
  return list
end

return {
  ["notifications name the changes of a key"] = function(t)
    t.call("set", "k", "before")
    t.call("set_keyspace_events", "Klg")
    t.call("set", "k", "not of these classes")
    t.call("del", "k")
    t.call("rpush", "k", "a")
    t.call("lpop", "k")
    t.equal(values(t, "__keyspace@0__:k"), { "del", "rpush", "lpop", "del" })
    t.equal(values(t, "__keyevent@0__:del"), {})
  end,

  ["only keys that expire are reported as expired"] = function(t)
    t.call("set_keyspace_events", "Ex")
    for _, key in ipairs { "a", "deleted", "kept", "replaced", "later", "renamed", "flushed" } do
      t.call("psetex", key, 100, "v")
    end
    t.call("del", "deleted")
    t.call("persist", "kept")
    t.call("set", "replaced", "w")
    t.call("set", "a", "w", "keepttl")
    t.call("pexpire", "later", 200)
    t.call("rename", "renamed", "b")
    t.call("move", "flushed", 1)
    t.call("eval", "redis.call('select', 1) redis.call('flushdb')", 0)
    t.advance(100)
    t.equal(values(t, "__keyevent@0__:expired"), { "a", "b" })
    t.advance(100)
    t.equal(values(t, "__keyevent@0__:expired"), { "a", "b", "later" })
    t.equal(values(t, "__keyevent@1__:expired"), {})
  end,

  ["many keys expire at once"] = function(t)
    t.call("set_keyspace_events", "Ex")
    for i = 1, 150 do t.call("psetex", i, 100, "v") end
    t.advance(100)
    t.equal(#t.events("__keyevent@0__:expired"), 150)
  end,

  ["a key that was deleted while notifications were off does not expire"] = function(t)
    t.call("set_keyspace_events", "Ex")
    t.call("psetex", "k", 100, "v")
    t.call("set_keyspace_events", "")
    t.call("del", "k")
    t.call("set_keyspace_events", "Ex")
    t.advance(100)
    t.equal(t.events("__keyevent@0__:expired"), {})
  end,

  ["watch sees a deletion that others have displaced"] = function(t)
    local a, b = 161, 244 -- their hashes begin alike
    t.call("set", "mark", "v")
    local since = t.query("watch", "mark")
    t.call("set", b, "v")
    t.call("del", b)
    t.equal(t.query("watch", a, b, since), { false, true })
    t.call("set", a, "v")
    t.call("del", a)
    t.equal(t.query("watch", a, b, since), { true, true })
  end,
}
