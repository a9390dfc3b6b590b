local kv = state.map("kv")

return {
  name = "test", version = 1,
  commands = {
    put = function(key, value)
      kv:set(key, value)
      return value
    end,
    add = function(key, n) return kv:add(key, n) end,
    now = function() return ctx.time() end,
    refuse = function(code) fail(code, "as asked") end,
    offer = function(job)
      kv:set("job", job)
      emit("offered")
    end,
    take = function(ms)
      local job = kv:get("job")
      if not job then return wait({ "offered" }, ms) end
      kv:delete("job")
      return job
    end,
    say = function(topic, value, times)
      for _ = 1, times or 1 do emit(topic, value) end
    end,
  },
  queries = {
    get = function(key) return kv:get(key) end,
    need = function(key) return kv:get(key) or fail("missing", key) end,
  },
}
