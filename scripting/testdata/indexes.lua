-- refused: 4: state.map has no option 'indexes'; there is order, expires, changes, scan, of
-- 5 fails: error: 
-- 7 want: [[2,1],[1],2,null,1,"duplicate",[3]]
local m = state.map("m", { indexes = { n = { "tenant", "n" }, mail = { "mail", unique = true } } })
return { name = "x", version = 1, commands = { run = function()
  m:set(1, { tenant = "a", n = 9, mail = "x" })
  m:set(2, { tenant = "a", n = 3 })
  m:set(3, { tenant = "b", n = 1 })
  local a = { by = "n", prefix = { "a" } }
  local _, refused = pcall(m.set, m, 3, { mail = "x" })
  return { m:keys(a), m:keys { by = "mail" }, m:rank(1, a), m:rank(3, a) or json.null,
    (m:at(2, a)), refused.code, m:keys { by = "n", from = "a", open = "from" } }
end } }
