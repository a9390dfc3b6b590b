local function as(t, name, tenant, role) t.as_user("app:" .. name, { tenant = tenant or "acme", role = role }) end

local function place(t, ref) return t.call("place", ref, { { sku = "tea", count = 2, cents = 350 } }) end

---@type tidelock.Tests
return {
  tests = {
    ["an order is charged once"] = function(t)
      as(t, "ann")
      local id = place(t, "a")
      t.call("pay", id)
      t.fails("bad_status", "pay", id)
      t.fails("bad_status", "cancel", id)
      t.equal(#t.calls(), 1)
      t.equal(json.decode(t.calls()[1].body), { tenant = "acme", ref = "a", attempt = 1, amount = 700 })
      t.answer(t.calls()[1], 201, { id = "ch_1" })
      t.equal(t.query("order", id).payments, { { status = 201, charge = "ch_1" } })
      t.fails("bad_status", "pay", id)
      as(t, "sue", "acme", "staff")
      t.equal(t.query("revenue"), 700)
      t.equal(t.query("with_status", "paid").orders[1].id, id)
    end,

    ["a declined order can be paid again, ten times"] = function(t)
      as(t, "ann")
      local id = place(t, "a")
      for attempt = 1, 10 do
        t.call("pay", id)
        t.equal(json.decode(t.calls()[1].body).attempt, attempt)
        t.answer(t.calls()[1], 402, "declined")
      end
      t.fails("declined", "pay", id)
      t.call("cancel", id)
      t.equal(t.query("find", "a").status, "cancelled")
    end,

    ["customers see their own orders, and staff those of their tenant"] = function(t)
      t.fails("forbidden", "mine")
      as(t, "ann")
      local id = place(t, "a")
      as(t, "bob")
      t.equal(t.query("mine").orders, {})
      t.fails("not_found", "pay", id)
      t.fails("not_found", "find", "a")
      t.fails("forbidden", "with_status", "open")
      t.fails("forbidden", "revenue")
      as(t, "sue", "acme", "staff")
      t.equal(t.query("find", "a").id, id)
      as(t, "sue", "other", "staff")
      t.fails("not_found", "order", id)
    end,

    ["a reference is unique within a tenant"] = function(t)
      as(t, "ann")
      place(t, "a")
      t.fails("duplicate", "place", "a", { { sku = "tea", count = 1, cents = 1 } })
      as(t, "ann", "other")
      place(t, "a")
    end,

    ["wrong orders are refused"] = function(t)
      as(t, "ann")
      t.fails("bad_ref", "place", "", {})
      t.fails("bad_total", "place", "a", {})
      t.fails("bad_total", "place", "a", { { sku = "tea", count = 1e9, cents = 1e9 } })
      t.fails("bad_line", "place", "a", { { sku = "tea", count = -1, cents = 1 } })
    end,

    ["pages begin with the newest order"] = function(t)
      as(t, "ann")
      for i = 1, 3 do place(t, "r" .. i) end
      local first = t.query("mine", nil, 2)
      local last = t.query("mine", first.next, 2)
      t.equal({ first.orders[1].ref, first.orders[2].ref, last.orders[1].ref }, { "r3", "r2", "r1" })
      t.equal(last.next, nil)
    end,

    ["a page grows between its cursors"] = function(t)
      as(t, "ann")
      for i = 1, 3 do place(t, "r" .. i) end
      local cursor = t.query("mine", nil, 2).next
      place(t, "r4")
      local first, last = t.query("mine", nil, 100, cursor), t.query("mine", cursor, 2)
      t.equal({ #first.orders, first.orders[3].ref, last.orders[1].ref }, { 3, "r2", "r1" })
      t.equal(first.next, nil)
    end,

    ["version 2 adds a currency, and a payment outlasts push and rollback"] = function(t)
      as(t, "ann")
      local early, late = place(t, "a"), place(t, "b")
      t.call("pay", early)
      t.push("orders_v2.lua")
      t.equal(t.query("order", early).currency, "EUR") -- before its row is rewritten
      t.call("pay", late)
      t.equal(json.decode(t.calls()[2].body).currency, "EUR")
      t.answer(t.calls()[1], 200, { id = "ch_1" })
      while t.step() do end
      t.rollback()
      t.answer(t.calls()[1], 200, { id = "ch_2" })
      t.equal({ t.query("order", early).status, t.query("order", late).status }, { "paid", "paid" })
    end,
  },

  workload = function(random, now, recent)
    if not recent.place or random(3) == 1 then
      return {
        "place", "r" .. random(2000), { { sku = "tea", count = random(3), cents = 350 } },
        user = "app:" .. random { "ann", "bob" }, claims = { tenant = random { "acme", "other" } },
      }
    end
    local placed = random(recent.place)
    return { random { "pay", "pay", "cancel", "order" }, placed.result, user = placed.user, claims = placed.claims }
  end,

  services = {
    payments = function(call, random)
      if json.decode(call.body).amount > 1000 then return 402, "declined" end
      return random { 200, 200, 503 }, { id = "ch_" .. call.key }
    end,
  },
}
