local m, v = state.map("m", { indexes = { by = { "a", "b" } } }), state.value("v")

local function clear(store, key) store:set(key, nil) end

return { name = "bounds", version = 1, commands = { all = function(text, list)
  m:set(1, { a = 1, b = nil })
  m:set(1, nil) -- want written-nil
  m:set(1) -- want written-nil
  m:set(1, json.null) -- want written-nil
  m:set(1, text and 1 or nil) -- want written-nil
  m:set_all { a = 1, b = json.null } -- want written-nil
  v:set(nil) -- want written-nil
  v:set() -- want written-nil
  v:set(json.null) -- want written-nil
  v:set(text and 1 or nil) -- want written-nil
  v:set(false)
  v:delete()
  clear(list, 1)
  m:set(unpack(list))
  list:set(1, nil)
  local untested, tested = text and 1 or nil, text and 1 or nil
  m:set(1, untested) -- want written-nil
  if tested then m:set(1, tested) end

  m:remove {} -- want unbounded-remove
  m:remove() -- want unbounded-remove
  m:remove { by = "by", reverse = true } -- want unbounded-remove
  m:remove { all = true }
  m:remove { limit = 10 }
  m:remove { [text] = 1 }
  m:remove(list)
  list:remove {}
  local filled = {}
  filled.to = text
  m:remove(filled)

  m:remove { from = nil, to = 5 } -- want written-nil
  m:keys { by = "by", prefix = { 1, nil } } -- want written-nil
  m:remove { by = "by", prefix = text and { text } or nil } -- want written-nil
  m:keys { by = "by", prefix = text and { text } or nil }
  m:keys { from = nil, after = text and text or nil }
  m:remove { to = tonumber(text) } -- tidelock: ignore nil-bound
end } }
