local orders, stock = state.map("orders"), state.map("stock")
local holds, payments = state.map("holds", { expires = true }), service("payments")
local commands, internal, routes = {}, {}, {}

function commands.restock(item, count) return stock:add(item, count) end
function commands.hold(item) holds:set(item, true) holds:expire(item, ctx.time() + 1000) end
function commands.order(id, cents)
  orders:set(id, { cents = cents })
  timer.at(ctx.time() + 1000, "charge", id)
end
function commands.crash(id)
  stock:add("lost", 1)
  return orders:get(id).cents
end
function commands.fill(n) for i = 1, n do stock:set("item" .. i, i) end end
function commands.spin(n) for _ = 1, n do n = n + 1 end end
function commands.take(item) return stock:get(item) or wait({ item }) end
function commands.echo(text)
  stock:set(text, { [text] = text })
  print(text)
  emit("echo", text)
  timer.at(ctx.time(), "refuse", text)
  pcall(error, text)
  return text
end
function commands.refuse(text) stock:get(text) fail("refused", text) end
function internal.charge(id)
  orders:set(id, { status = "charging" })
  payments:call({ id = id }, "charged", id)
end
function internal.charged(answer, id) orders:set(id, { status = answer.status }) end
function internal.report() stock:add("reports", 1) end
routes["POST /pay/{key}"] = { webhook = "pay", run = function() stock:add("paid", 1) end }

return {
  name = "shop", version = 1, commands = commands, internal = internal, routes = routes,
  queries = { left = function(item) return stock:get(item) end },
  schedules = { report = { "0 9 * * *" } },
}
