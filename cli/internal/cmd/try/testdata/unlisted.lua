return {
  name = "shop", version = 8, commands = { c = function() end },
  migrate = function(from) end,
}
