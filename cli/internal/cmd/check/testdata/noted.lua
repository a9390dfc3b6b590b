return { name = "noted", version = 1, commands = {
  pay = function() return nil, "no funds" end,
} }
