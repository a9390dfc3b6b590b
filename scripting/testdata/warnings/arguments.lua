local time, m, scope = library("time", 2), state.map("m"), state.scopes(2)
local v = state.value("v", 0, nil, { expires = true }) -- want ignored-argument
local function first(map) return map:get(1, "default") end -- want ignored-argument
local function apply(f) return f(1, 2) end

return { name = "arguments", version = 1, commands = { all = function(key, ...)
  first(m)
  m:set(key, 1, { expires = 5 }) -- want ignored-argument
  m:delete(1, 2) -- want ignored-argument
  m:range({ from = 1 }, 10) -- want ignored-argument
  m:first(5) -- want ignored-argument
  v:get(0) -- want ignored-argument
  emit("topic", 1, 2) -- want ignored-argument
  scope(1, 2) -- want ignored-argument
  ctx.time("s") -- want ignored-argument
  json.encode(1, { indent = 2 }) -- want ignored-argument
  pcall(json.encode, 1, true) -- want ignored-argument
  xpcall(print, print, 1) -- want ignored-argument
  local log = math.log
  log(8, 2) -- want ignored-argument
  print(("ab"):rep(2, ",")) -- want ignored-argument
  print(string.format("%d%%", 1, 2)) -- want ignored-argument
  json:encode(1) -- want ignored-argument
  time:format(1) -- want ignored-argument
  m.get(key) -- want undefined-name
  m.get(m, key) pcall(m.get, m, key)
  time.parse("2026", "UTC") -- want ignored-argument

  m:first { reverse = true } m:pairs(1, 2, 3) m:has(1, nil) m:has(1, ...) m:set(1, key:gsub("a", ""))
  apply(math.floor)
  print(("%d %s"):format(1, 2), math.max(1, 2, 3))
end } }
