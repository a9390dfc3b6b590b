return { name = "unported", version = 1, allow = function() end,
  routes = { ["GET /a"] = function() return nil, "no" end } }
