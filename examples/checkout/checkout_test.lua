-- answer checks that a request is the only pending one, and answers it unless status is nil.
local function answer(t, request, status)
  local calls = t.calls()
  t.equal(#calls, 1)
  t.equal(calls[1].method .. " " .. calls[1].path, request)
  if status then t.answer(calls[1], status) end
end

local function ended(t, status, holder)
  t.equal(t.query("status", "o1"), status)
  t.equal(t.query("holder", "A1"), holder)
  t.equal(t.calls(), {})
  t.equal(t.query("unfinished"), 0)
end

local function provider(call, random)
  if call.method == "DELETE" then return random { 204, 204, 503 } end
  return random { 201, 201, 201, 402, 503 }
end

---@type tidelock.Tests
return {
  tests = {
    ["an order is charged and gets its ticket"] = function(t)
      t.call("buy", "o1", "A1", 4500)
      t.fails("taken", "buy", "o2", "A1", 4500)
      t.fails("exists", "buy", "o1", "A2", 4500)
      answer(t, "PUT charges/o1", 201)
      t.restore()
      answer(t, "PUT tickets/o1", 201)
      t.advance(60000)
      ended(t, "completed", "o1")
    end,

    ["a declined charge frees the seat"] = function(t)
      t.call("buy", "o1", "A1", 4500)
      answer(t, "PUT charges/o1", 402)
      ended(t, "compensated", nil)
    end,

    ["a charge without an answer frees the seat, and is refunded"] = function(t)
      t.call("buy", "o1", "A1", 4500)
      t.advance(4999)
      t.equal(t.query("holder", "A1"), "o1")
      t.advance(1)
      t.equal(t.query("holder", "A1"), nil)
      t.advance(3600000)
      t.equal(t.query("status", "o1"), "refunding")
      answer(t, "DELETE charges/o1", 204)
      ended(t, "compensated", nil)
    end,

    ["a refused ticket is refunded"] = function(t)
      t.call("buy", "o1", "A1", 4500)
      answer(t, "PUT charges/o1", 201)
      answer(t, "PUT tickets/o1", 422)
      answer(t, "DELETE charges/o1", 204)
      ended(t, "compensated", nil)
    end,

    ["a ticket without an answer is revoked before its seat is free"] = function(t)
      t.call("buy", "o1", "A1", 4500)
      answer(t, "PUT charges/o1", 201)
      t.advance(5000)
      t.equal(t.query("holder", "A1"), "o1")
      answer(t, "DELETE tickets/o1", 204)
      answer(t, "DELETE charges/o1", 204)
      ended(t, "compensated", nil)
    end,

    ["a refused refund waits for the operator"] = function(t)
      t.call("buy", "o1", "A1", 4500)
      t.advance(5000)
      local ok, why = pcall(t.answer, t.calls()[1], 400)
      t.check(not ok and why:find("held: undo_refused"), why)
      t.equal(t.query("status", "o1"), "refunding")
    end,
  },

  services = { payments = provider, tickets = provider },

  workload = function(random)
    if random(4) == 1 then return { "holder", "A" .. random(50) } end
    return { "buy", "o" .. random(1000000), "A" .. random(50), 100 * random(90) }
  end,
}
