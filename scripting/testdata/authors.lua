-- what people write; null in an array keeps its place
local v = json.decode('{"a":[1,null,3],"b":null}')
return {#v.a, v.a[2] == json.null, v.a[3], v.b == nil, json.encode(v.a)}
-- want: [3,true,3,true,"[1,null,3]"]
-- 5 fails: error: chunk.lua:3
----
-- null is true, so it has to be asked for
local v = json.decode('[null]')[1]
return v and "there" or "not there"
-- want: "there"
-- 5 want: "not there"
----
-- a decoded list goes through the state and back
kv:set("list", json.decode('[1,null,"x"]'))
return {kv:get("list")[2] == json.null, #kv:get("list")}
-- want: [true,3]
-- 5 fails: error: chunk.lua:3
----
-- JSON of a table with numbers as text keys
return json.encode({["1"] = "a", ["2"] = "b"})
-- want: "{\"1\":\"a\",\"2\":\"b\"}"
----
-- integer keys that are not a list
return json.encode({[5] = "a"})
-- fails: error: chunk.lua:2: json.encode: ... key
----
-- keys of the state, as numbers and as text
kv:set(1, "number") kv:set("1", "text")
return {kv:get(1), kv:get("1"), kv:get(tonumber("1")), kv:get(tostring(1)), kv:len()}
-- want: ["number","text","number","text",2]
----
-- a counter per name
local function count(name) kv:set(name, (kv:get(name) or 0) + 1) end
for name in ("ann bo ann cy ann"):gmatch("%a+") do count(name) end
return {kv:get("ann"), kv:get("bo"), kv:keys()}
-- want: [3,1,["ann","bo","cy"]]
----
-- a stored table is a copy
local item = {tags = {"a"}} kv:set("item", item) item.tags[2] = "b"
local got = kv:get("item") got.tags[1] = "z"
return {#kv:get("item").tags, kv:get("item").tags[1]}
-- want: [1,"a"]
----
-- an object with methods is not a value, its fields are
local P = {} P.__index = P
kv:set("p", setmetatable({x = 1}, P))
-- fails: error: chunk.lua:3: ... metatable
----
-- a function in a table is not a value
kv:set("p", {x = 1, show = function() end})
-- fails: error: chunk.lua:2: ... function
----
-- pages of five
for i = 1, 12 do kv:set(("k%02d"):format(i), i) end
local page = kv:range("k06", nil, 5)
return {#page, page[1][1], page[5][2], #kv:keys("k11")}
-- want: [5,"k06",10,2]
----
-- a ledger that takes back what failed
kv:set("a", 5)
local ok, e = pcall(function()
  kv:set("a", kv:get("a") - 9)
  if kv:get("a") < 0 then fail("no_funds", "a has " .. kv:get("a")) end
end)
return {ok, e.code, e.message, kv:get("a")}
-- want: [false,"no_funds","a has -4",5]
----
-- text with umlauts is counted in bytes and kept
kv:set("süß", "ä")
return {#"ä", kv:get("süß"), ("ä"):upper(), kv:keys()[1]}
-- want: [2,"ä","ä","süß"]
----
-- the sum of a field that someone forgot
local total = 0
for _, item in ipairs({{price = 2}, {prise = 3}}) do total = total + item.price end
return total
-- fails: error: chunk.lua:3: attempt to perform arithmetic on field 'price' (a nil value)
-- 5 fails: error: chunk.lua:3
----
-- a method called with a dot
return kv.get("a")
-- fails: error: chunk.lua:2: ... kv:get
----
-- 1/0 and 0/0 cannot be JSON
return json.encode({1 / 0})
-- fails: error: chunk.lua:2: json.encode
----
-- numbers between 2^31 and 2^53 stay exact
kv:set("n", 2^31 + 1) kv:set("m", 2^53 - 1)
return {kv:get("n"), kv:get("m"), kv:get("m") .. ""}
-- want: [2147483649,9007199254740991,"9007199254740991"]
----
kv:set("a", { list = { 1, { f = tostring } } })
-- fails: error: ... a function cannot be stored or returned
-- 7 fails: error: ... a function cannot be stored or returned, at .list[2].f
----
return tostring(select(2, pcall(fail, "sold_out", "no seats")))
-- want: "table"
-- 7 want: "sold_out: no seats"
----
kv:pairs { reverse = true }
-- fails: error: ... a key must be a string or an integer, not table
-- 7 fails: error: ... pairs takes the keys lo and hi, and no options
-- 10 want: null
----
local o = json.object and json.object() or {}
kv:set("a", { o })
return {json.encode({ o, json.decode("{}"), json.decode("[]") }), json.encode(kv:get("a")), o }
-- want: ["[[],[],[]]","[[]]",[]]
-- 5 fails: error: ... there is no function json.object
-- 7 want: ["[{},{},[]]","[[]]",{}]
-- 10 want: ["[{},{},[]]","[{}]",{}]
