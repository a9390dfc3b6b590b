-- Builds random tables by inserts and deletes, and passes them through everything that encodes.
local rows, one = state.map("rows"), state.value("one")
local inner = state.map("inner", { of = rows })

-- dump describes a value by pairs alone, so it does not depend on the encoder. json.null counts in
-- a list, and elsewhere is nil.
local function dump(v)
  if type(v) == "string" then return "'" .. v .. "'" end
  if type(v) ~= "table" then return v == json.null and "<nil>" or tostring(v) end
  local parts, others = {}, 0
  for _ in pairs(v) do others = others + 1 end
  for _ in ipairs(v) do others = others - 1 end
  for k, x in pairs(v) do
    if x ~= json.null or others == 0 then parts[#parts + 1] = dump(k) .. "=" .. dump(x) end
  end
  table.sort(parts)
  return "{" .. table.concat(parts, ",") .. "}"
end

local starts = {
  function() return {} end,
  function() return { 1, 2, 3 } end,
  function() return { 1, nil, 3, x = 4 } end,
  function() return { nil, nil, 3, [5] = 5, [0] = 0 } end,
  function() return { [1] = 1, [2] = 2, [3] = 3, "a", nil } end,
  function() return { unpack({ 1, 2, 3, 4, 5, 6 }, 0, 7) } end,
  function() return json.decode('{"a":1,"b":[1,2]}') end,
  function() return msgpack.unpack("\131\3\3\2\2\1\1") end, -- a map with the keys 3, 2, 1
}

local function key()
  local kind = math.random(20)
  if kind <= 14 then return math.random(6) end
  if kind <= 18 then return ({ "a", "b", "", "1" })[kind - 14] end
  return ({ 0, -1, 2 ^ 31, 2 ^ 53, 100 })[math.random(5)]
end

local function build(depth, nulls)
  local function value()
    local kind = math.random(8)
    if kind == 1 and depth > 0 then return build(depth - 1, nulls) end
    if kind == 5 and nulls then return json.null end
    return ({ true, false, "text", 0.5 })[kind] or kind ~= 2 and math.random(9)
  end
  local t = starts[math.random(#starts)]()
  for _ = 1, math.random(0, 12) do
    local op = math.random(10)
    if op <= 4 then t[key()] = value()
    elseif op <= 7 then t[key()] = nil
    elseif op == 8 then t[#t + 1] = value()
    elseif op == 9 then table.insert(t, math.random(#t + 1), value())
    else table.remove(t, math.random(#t + 1)) end
  end
  return t
end

local commands = {}

-- run returns the dump of a table, the table, and the dumps of what came back by each way.
function commands.run(nulls)
  local t, back = build(2, nulls), {}
  rows:set("row", t) back.set = dump(rows:get("row"))
  rows:set_all({ all = t }) back.set_all = dump(rows:get("all"))
  inner:of("row"):set(1, t) back.within = dump(inner:of("row"):get(1))
  one:set(t) back.value = dump(one:get())
  back.msgpack = dump(msgpack.unpack(msgpack.pack(t)))
  local ok, text = pcall(json.encode, t) -- JSON refuses keys that are numbers
  if ok then back.json = dump(json.decode(text)) end
  emit("table", t)
  timer.at(ctx.time(), "fired", t)
  return { dump(t), t, back }
end

function commands.fired(t) rows:set("fired", dump(t)) end

return { name = "roundtrip", version = 1, commands = commands,
  queries = { fired = function() return rows:get("fired") end } }
