-- Orders with a class, and maps without one.

---@class Address
---@field city string
---@field arrived? tidelock.Time

---@class Order
---@field status "open"|"paid"|"failed"
---@field placed tidelock.Time
---@field customer string
---@field total integer
---@field note? string
---@field to Address
---@field refunded? tidelock.Time

---@type tidelock.Map<Order>
local orders = state.map("orders", {
  checked = false, changes = true, indexes = { placed = { "placed" }, status = { "status" } },
})
local lines = state.map("lines", { of = orders })
local visits = state.map("visits", { expires = true, indexes = { at = { "at" }, day = { "day" } } })
local words = state.map("words")

local JANUARY_1, HOUR = 1893456000000, 3600000 -- 2030, UTC
local STATUS = { "paid", "open", "paid", "failed", "paid" }
local CUSTOMER = { "Ann Berg", "Bo Lind", "Cy Ortiz", "Di Novak", "Ed Sato", "Flo Weiß", "Gus Roy" }
local CITY = { "Oslo", "Lyon", "Porto" }
local NOTE = { json.null, "gift wrap", nil, "call first" }

return {
  name = "typed", version = 1,
  commands = {
    fill = function(first, last)
      for id = first, last do
        local placed = JANUARY_1 + id * HOUR
        orders:set(id, {
          status = STATUS[id % 5 + 1], placed = placed, customer = CUSTOMER[id % 7 + 1],
          total = id * 7919 % 100000, note = NOTE[(id - 1) % 4 + 1], agent = id == 1 and "web" or nil,
          to = { city = CITY[id % 3 + 1], arrived = id == 1 and placed + 24 * HOUR or nil },
        })
      end
    end,
    visit = function()
      visits:set("a", { at = JANUARY_1, day = "2030-01-01" })
      visits:set("b", { at = JANUARY_1 + 24 * HOUR, day = "2030-01-02" })
      visits:expire("b", 4102444800000)
    end,
    line = function(order, item) lines:of(order):set(item, 1) end,
    word = function(key, n) words:set(key, n) end,
  },
}
