local m, v = state.map("m"), state.value("v", {})
local inner = state.map("inner", { of = m })
local function size(x) return type(x) == "table" and #x or x:len() end

return { name = "tables", version = 1, commands = { all = function(list)
  for key in pairs(m) do print(key) end -- want not-a-table
  for i in ipairs(inner:of(1)) do print(i) end -- want not-a-table
  print(next(m)) -- want not-a-table
  print(#m) -- want not-a-table
  print(#v) -- want not-a-table

  for key in m:pairs() do print(key) end
  for _, map in ipairs { m, inner } do print(map) end
  print(#m:keys(), #v:get(), #list, size(m))
end } }
