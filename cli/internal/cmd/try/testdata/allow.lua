return { name = "m", version = 1, commands = { c = function() end }, allow = function() end }
