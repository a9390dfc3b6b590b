-- wallet calls the command deposit of other machines.

local machines, sent = service("machines"), state.map("sent")

return {
  name = "wallet",
  version = 1,
  commands = {
    transfer = function(id, to, cents)
      machines:request({ path = { to, "commands", "deposit" }, json = { cents } }, "deposited", id)
    end,
    -- The configuration does not allow this request, so the call is held.
    misdirect = function(id) machines:request({ path = { "shop", "commands", "bill" }, json = {} }, "deposited", id) end,
  },
  internal = { deposited = function(answer, id) sent:set(id, answer.status) end },
  queries = { sent = function(id) return sent:get(id) end },
}
