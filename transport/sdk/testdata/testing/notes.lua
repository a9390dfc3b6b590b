-- The script for the tests of tidelock.testing and tidelock/testing.
local loud = require("loud")
local notes = state.map("notes")

return {
  name = "notes", version = 1,
  commands = {
    add = function(text)
      print("adding " .. text)
      notes:set(notes:len() + 1, loud(text))
      return notes:len()
    end,
    refuse = function() fail("no", "never") end,
    sign = function() return { user = ctx.user(), claims = ctx.claims() } end,
  },
  queries = {
    count = function() return notes:len() end,
    note = function(number) return notes:get(number) end,
    reader = function() return ctx.user() end,
  },
  routes = { ["GET /count"] = function() return { body = { count = notes:len() } } end },
}
