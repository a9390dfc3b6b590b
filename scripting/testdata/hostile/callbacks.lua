-- gsub whose callback changes the maps and the table that it reads
local t = {a = "1", b = "2"}
return (("abc"):gsub("%w", function(c) kv:set(c, c) t[c] = nil t[c .. c] = "x" return t.b end))
-- want: "2bc"
----
-- gsub within the callback of gsub, without end
local function again(s) return (s:gsub(".", again)) end
return again("x")
-- fails: limit: ... stack overflow
----
-- gsub that makes its text longer each time
local s = "x"
for i = 1, 100 do s = s:gsub("x", "xx") end
-- fails: limit: chunk.lua:3: more than 2000000 steps
----
-- an iterator of gmatch that is called within its own loop, and when it has ended
local next = ("a b c"):gmatch("%w")
local all = {}
for w in next do all[#all + 1] = w all[#all + 1] = next() end
return {all, next() == nil}
-- want: [["a","b","c"],true]
----
-- a comparison that empties the table
local t = {5, 3, 4, 1, 2}
table.sort(t, function(a, b) for i = 1, 5 do t[i] = nil end return a < b end)
return t
-- want: [1,2,3,4,5]
----
-- a comparison that says that everything is less than everything, on many
local t = {}
for i = 1, 300 do t[i] = i % 7 end
table.sort(t, function() return true end)
return #t
-- want: 300
----
-- a comparison that draws lots
local t = {}
for i = 1, 100 do t[i] = i end
table.sort(t, function() return math.random() < 0.5 end)
local sum = 0
for _, x in ipairs(t) do sum = sum + x end
return sum
-- want: 5050
----
-- a comparison that sorts the same table
local t = {3, 2, 1}
local function by(a, b) table.sort(t, by) return a < b end
table.sort(t, by)
-- fails: limit: ... stack overflow
----
-- a table that leads to itself, as an error
local e = {code = "own", message = "text"}
e.e = e
setmetatable(e, {__index = e, __tostring = function(x) return tostring(x) end})
error(e)
-- fails: own: text
----
-- a table whose message is itself
local e = {code = "own"}
e.message = e
error(e)
-- fails: error: an error that is a table
----
-- an error in the handler of an error, in the handler of an error
local function bad(e) error(e) end
return {pcall(pcall, error, setmetatable({}, {__tostring = bad}))}
-- fails: error: the result of run: ... metatable
----
-- an error raised again until the text is full
local e = ("x"):rep(2^19)
for i = 1, 1000 do local ok ok, e = pcall(error, e .. e, 1) end
-- fails: limit: chunk.lua:3
----
-- concat of a table that grows under it, and of a huge range
local t = setmetatable({}, {__index = function() return "x" end})
return {pcall(table.concat, t, "", 1, 2^31), kv:len()}
-- want: [false,0]
----
-- concat backwards, and far from the list
return {table.concat({1, 2}, ",", 2, 1), table.concat({[2^31 - 1] = "x"}, ",", 2^31 - 1, 2^31 - 1)}
-- want: ["","x"]
----
-- unpack of everything that there could be
return unpack({}, -2^31, 2^31)
-- fails: error: chunk.lua:2: too many results to unpack
-- 7 fails: error: ... number has no integer representation
----
-- string.rep of nothing, very often, and less than never
return {#(""):rep(2^53), #("x"):rep(-1), #("x"):rep(2^20)}
-- want: [0,0,1048576]
-- 7 fails: error: ... number has no integer representation
----
-- a width taken from the text, in a loop
for i = 1, 1e6 do local s = ("%99.99f|%99s"):format(i, i) end
-- fails: limit: chunk.lua:2: more than
----
-- iterators that change what they go over
local t = {1, 2, 3}
for i, v in ipairs(t) do table.insert(t, 1, v) if #t > 50 then break end end
for k in pairs(t) do t[k] = nil end
return #t
-- want: 0
----
-- a metatable that is its own, with every event
local m = {} m.__index = m m.__newindex = m m.__call = m m.__eq = m m.__concat = m
setmetatable(m, m)
return m.x
-- fails: error: chunk.lua:4: loop in __index
-- 5 fails: error: chunk.lua:4: too many recursions in gettable
----
-- next with a key that was never there
return next({}, "x")
-- fails: error: chunk.lua:2: invalid key to 'next'
-- 5 want: null
