local luhn = library("NAME", 1)
local cards = state.map("cards")
return { name = "wallet", version = 1, commands = {
  add = function(user, number)
    if not luhn.valid(number) then fail("bad_card", "check the number") end
    cards:set(user, number:sub(-4))
  end,
} }
