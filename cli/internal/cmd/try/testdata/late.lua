local early = require "late_part"
return { name = "late", version = 1, commands = {
  c = function() return early.f(require "late_part") end,
} }
