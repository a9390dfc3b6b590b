local m = state.map("m")
return { name = "m", version = 1, commands = { prune = function(n) m:remove { to = n } end } }
