local orders = state.map("orders", { indexes = { customer = { "customer" } --[[INDEX]] } })
local job, answers, mock = state.value("job"), state.value("answers", 0), service("mock")
local commands, queries, internal = {}, {}, {}

function commands.fill(first, count)
  for id = first, first + count - 1 do
    orders:set(id, {
      customer = id * 7919 % 5000, item = "item-" .. id * 31 % 900, cents = id * 104729 % 99999,
      note = "note " .. id .. " for the order, by phone",
    })
  end
end

function commands.publish(value) emit("news", value) end
function commands.give(value) job:set(value) emit("jobs") end

function commands.take()
  local value = job:get()
  if not value then return wait { "jobs" } end
  job:delete()
  return value
end

function commands.send(n)
  for i = 1, n do mock:call({ n = i }, "answered") end
end

function internal.answered(_) answers:set(answers:get() + 1) end
function queries.answers() return answers:get() end
function queries.rows(n) return orders:range(1, nil, n) end

return { name = "features", version = 1, commands = commands, queries = queries, internal = internal }
