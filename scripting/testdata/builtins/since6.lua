math.exp(0), math.exp(1), math.log(math.exp(2))        --> 1, 2.718281828459, 2
math.log(8) / math.log(2), math.log10(1000)            --> 3, 3
math.pow(2, 0.5), math.pow(10, -3), 10 ^ 0.5           --> 1.4142135623731, 0.001, 3.1622776601684
bit.band(6, 3), bit.bor(6, 3), bit.bxor(6, 3)          --: 2, 7, 5
bit.lshift(1, 31), bit.rshift(-1, 28), bit.bnot(0)     --: -2147483648, 15, -1
bit.arshift(-16, 2), bit.rol(1, 33), bit.ror(1, 1)     --: -4, 2, -2147483648
bit.tobit(2^32 + 5), bit.bswap(1), bit.tohex(255, 4)   --: 5, 16777216, "00ff"

json.decode("[null]")[1] == json.null                 --: true
json.encode(json.decode("[1,null,2]"))                 --: "[1,null,2]"
xpcall(function() error("x", 0) end, string.upper)     --> false, "X"
xpcall(function() return 1, 2 end, type)               --> true, 1, 2

json.object and json.encode({ json.object(), {} })     --: nil --7: "[{},[]]"
ctx.claims and type(ctx.claims())                      --: nil --7: "nil"
state.scopes and select(2, pcall(state.scopes, 2)):find("while the script loads") ~= nil --: nil --7: true
not json.keep_nulls or json.keep_nulls(json.decode('{"a":null}')).a == json.null --: true
not json.with_nulls or select(2, pcall(json.with_nulls, function() end)):find("while the script loads") ~= nil --: true
