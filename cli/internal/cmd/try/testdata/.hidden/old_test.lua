return { tests = { gaps = function(t)
  t.equal(t.call("count", { "mail", nil, { id = 1 } }), 3) end } }
