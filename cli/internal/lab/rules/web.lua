-- board: numbered posts for end users. Some posts set a timer that fails, and some call a service.

local count, hook = state.value("count", 0), service("notifier")

return {
  name = "board", version = 1,
  commands = {
    post = function()
      local n = count:get() + 1
      count:set(n)
      emit("news", n)
      if n % 4 == 1 then timer.at(ctx.time(), "renew") end
      if n % 8 == 1 then hook:call({}, "answered") end
      return n
    end,
  },
  internal = {
    renew = function() fail("declined", "the card hidden-card has expired") end,
    answered = function(answer) emit("answer", answer.body) end,
  },
  queries = {
    -- head fails for some states, as a query for a missing row does.
    head = function(_)
      if count:get() % 3 == 2 then fail("missing", "there is no head now") end
      return count:get()
    end,
    me = function() return ctx.user() end,
  },
}
