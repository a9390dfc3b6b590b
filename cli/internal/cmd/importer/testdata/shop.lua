local carts = state.map("carts", { expires = true })
local items = state.map("items", { of = carts })
local notes = state.map("notes", { of = carts })
local counts = state.map("counts")
local motto = state.value("motto")

return {
  name = "shop", version = 1,
  commands = {
    open = function(cart, data, expires)
      carts:set(cart, data)
      carts:expire(cart, expires)
    end,
    add = function(cart, article, count) items:of(cart):set(article, count) end,
    note = function(cart, number, text) notes:of(cart):set(number, text) end,
    close = function(cart) carts:delete(cart) end,
    say = function(text) motto:set(text) end,

    ---@param name string
    ---@param by integer
    ---@param work? integer
    count = function(name, by, work)
      if by == 13 then fail("unlucky", "not 13") end
      for _ = 1, work or 0 do end
      counts:add(name, by)
    end,
  },
}
