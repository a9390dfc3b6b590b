return { name = "noted", version = 1, commands = {
  pay = function() return nil, "no funds" end,
  buy = function() return nil, "sold out" end,
  sell = function() return false, "closed" end,
} }
