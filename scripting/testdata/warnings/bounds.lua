local m = state.map("m", { indexes = { by = { "a", "b" } } })

return { name = "bounds", version = 1, commands = { all = function(text, list)
  m:set(1, { a = 1, b = 2 })
  m:remove { to = tonumber(text) } -- want nil-bound
  m:remove { from = tonumber(text), to = 5 } -- want nil-bound
  m:remove { by = "by", prefix = { 1, tonumber(text) } } -- want nil-bound
  m:remove { by = "by", prefix = { tonumber(text) } }
  m:remove { by = "by", prefix = { tonumber(text), 2 } }
  local untested, tested = tonumber(text), tonumber(text)
  m:remove { to = untested } -- want nil-bound

  if tested then m:remove { to = tested } end
  m:remove { to = tonumber(text) or fail("bad_arguments") }
  m:remove { to = assert(tonumber(text)) }
  m:count { to = tonumber(text) }
  list:remove { to = tonumber(text) }
end } }
