-- Each function exists twice: as it is, and under its name with "_n" wrapped by json.with_nulls.
-- documents.jsonl.gz has what release 0.6 answers; see documents_test.go.
local docs, copies = state.map("docs"), state.map("copies")

local function count(v)
  local n = 1
  if type(v) == "table" then
    for _, part in pairs(v) do n = n + count(part) end
  end
  return n
end

local function names(v)
  local list = {}
  for name, part in pairs(v) do list[#list + 1] = name .. (part and "+" or "-") end
  return list, #v, (next(v))
end

local function commands()
  return {
    put = function(key, doc) docs:set(key, doc) end,
    parse = function(key, text) docs:set(key, json.decode(text)) end,
    unpack = function(key, doc) docs:set(key, msgpack.unpack(msgpack.pack(doc))) end,
    touch = function(key)
      local doc = docs:get(key)
      doc.seen = true
      docs:set(key, doc)
    end,
    patch = function(key, changes)
      local doc = docs:get(key)
      for name, value in pairs(changes) do doc[name] = value ~= json.null and value or nil end
      docs:set(key, doc)
    end,
    copy = function(key) copies:set(key, { doc = docs:get(key) }) end,
    tell = function(key)
      emit("doc", docs:get(key))
      timer.at(0, "put", key .. "-timer", docs:get(key))
    end,
    drop = function(key) return docs:remove_value(docs:get(key)) end,
    clear = function() docs:remove {} copies:remove {} end,
  }
end

local function queries()
  return {
    echo = function(doc) return { doc, count(doc), { names(doc) } } end,
    get = function(key) return docs:get(key) end,
    look = function(key)
      local doc = docs:get(key)
      return { count(doc), { names(doc) }, json.encode(doc), #msgpack.pack(doc) }
    end,
    all = function() return { docs:range(), copies:range() } end,
  }
end

local function both(make)
  local all = make()
  for name, f in pairs(make()) do all[name .. "_n"] = json.with_nulls(f) end
  return all
end

return { name = "documents", version = 1, commands = both(commands), queries = both(queries) }
