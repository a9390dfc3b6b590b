local MINUTE = 60 * 1000

local function tea(count) return { { product = "tea", count = count } } end

-- Stocks 5 of tea, of which ann orders 2.
local function place(t)
  t.call("stock", "tea", 350, 5)
  t.as_user("app:ann")
  return t.call("place", tea(2), { note = "ring twice" }).id
end

local function free(t) return t.query("products")[1].free end

---@type tidelock.Tests
return {
  tests = {
    ["an order is charged once and shipped once"] = function(t)
      local id = place(t)
      t.fails("bad_status", "ship", id, "P1")
      t.call("pay", id)
      t.fails("bad_status", "pay", id)
      t.fails("bad_status", "remove", id)
      t.equal(json.decode(t.calls()[1].body), { order = id, cents = 700 })
      t.answer(t.calls()[1], 200, { id = "ch_1" })
      t.equal(t.query("to_ship")[1].charge, "ch_1")
      t.equal({ t.call("ship", id, "P1"), t.call("ship", id, "P2") }, { true, false })
      t.equal(t.query("to_ship"), {})
      t.equal(t.call("remove", id).parcel, "P1")
      t.equal(free(t), 3)
    end,

    ["an open order can be changed and removed"] = function(t)
      local id = place(t)
      t.equal(t.call("change", id, { floor = 3 }).revision, 1)
      t.equal(t.call("remove", id).details, { floor = 3 })
      t.equal(free(t), 5)
    end,

    ["an order expires only while it is open"] = function(t)
      local id = place(t)
      t.call("pay", id)
      t.advance(20 * MINUTE)
      t.answer(t.calls()[1], 402, "declined")
      t.equal(t.query("order", id).declined, 1)
      t.advance(15 * MINUTE)
      t.fails("not_found", "order", id)
      t.equal(free(t), 5)
    end,

    ["an unclear answer does not reopen an order"] = function(t)
      local id = place(t)
      t.call("pay", id)
      t.equal((pcall(t.answer, t.calls()[1], 200, { ok = true })), false)
      t.equal(t.query("order", id).status, "paying")
    end,

    ["a wrong order reserves nothing"] = function(t)
      place(t)
      t.fails("sold_out", "place", { tea(2)[1], tea(2)[1] }, {})
      t.fails("bad_lines", "place", tea(-1), {})
      t.fails("bad_details", "place", tea(1), { note = ("x"):rep(9000) })
      t.equal(free(t), 3)
    end,

    ["customers see only their own orders"] = function(t)
      t.fails("forbidden", "mine")
      local id = place(t)
      t.equal(t.query("mine").rows[1][2].id, id)
      t.as_user("app:bo")
      t.equal(t.query("mine").rows, {})
      t.fails("not_found", "pay", id)
    end,

    ["a purge deletes only shipped orders"] = function(t)
      local id = place(t)
      t.call("pay", id)
      t.answer(t.calls()[1], 200, { id = "ch_1" })
      t.equal(t.call("purge", id), 0)
      t.call("ship", id, "P1")
      t.equal({ t.call("purge", id - 1), t.call("purge", id) }, { 0, 1 })
    end,
  },

  workload = function(random, now, recent)
    if not recent.stock or random(8) == 1 then return { "stock", "tea", 350, 8 } end
    if not recent.place or random(4) == 1 then
      return { "place", tea(random(3)), { gift = true }, user = random { "app:ann", "app:bo" } }
    end
    local order = random(recent.place).result
    local call = random {
      { "change", order.id, { floor = random(9) } }, { "pay", order.id }, { "ship", order.id, "P1" },
      { "remove", order.id },
    }
    call.user = order.customer
    return call
  end,

  services = {
    payments = function(call, random) return random { 200, 200, 402, 503 }, { id = "ch_" .. call.key } end,
  },
}
