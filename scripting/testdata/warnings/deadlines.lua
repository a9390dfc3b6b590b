local bank = service("bank")

return { name = "deadlines", version = 1, internal = { done = function(answer, a, b) end },
commands = { all = function(id)
  bank:call(id, "done", { within = 5 }) -- want misplaced-option
  bank:call(id, "done", id, { within = 5 }) -- want misplaced-option
  bank:request({ json = id }, "done", { within = 5 }) -- want misplaced-option
  bank:request({ json = id }, { command = "done", within = 5 }) -- want misplaced-option

  bank:call({ within = 5 }, { command = "done", within = 5 }, id)
  bank:call(id, "done", { id = id, within = 5 })
  bank:request({ json = id, within = 5 }, "done", { id = id })
end } }
