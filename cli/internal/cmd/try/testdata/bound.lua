local m = state.map("m")
return { name = "bound", version = 1, commands = { clear = function() m:remove {} end } }
