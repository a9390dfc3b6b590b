-- raffle: the machine of rule_secrets.go. It keeps the token of each draw.

local random, tokens = state.random(), state.map("tokens")

return {
  name = "raffle",
  version = 1,

  commands = {
    draw = function(n)
      local token = random:token()
      tokens:set(tostring(n), token)
      return token
    end,
  },

  queries = {
    tokens = function()
      local lines = {}
      for n, token in tokens:pairs() do lines[#lines + 1] = n .. " " .. token end
      return table.concat(lines, "\n")
    end,
  },
}
