return { name = "old", version = 1, commands = {
  count = function(list) return select("#", unpack(list)) end } }
