local m, commands = state.map("m"), {}

function commands.raise(text)
  local ok, doc = pcall(json.decode, text) -- want caught-error
  if not ok then error { code = "bad", message = doc } end
end

function commands.store(text)
  local _, doc = pcall(msgpack.unpack, text) -- want caught-error
  if type(doc) == "table" then m:set(1, doc) end
end

function commands.result(text)
  local ok, doc = pcall(function() return json.decode(text) end) -- want caught-error
  if ok then return end
  return doc
end

local function parse(text)
  local ok, doc = pcall(json.decode, text) -- want caught-error
  if ok then return doc else return nil, doc end
end

function commands.passed(text)
  local doc, err = parse(text)
  if err then emit("refused", err) end
  return doc
end

function commands.handler(text)
  xpcall(function() json.decode(text) end, function(err) m:set(1, #err) end) -- want caught-error
end

function commands.both(text)
  local ok, doc = pcall(json.decode, text) -- want caught-error
  return { ok = ok, doc = doc }
end

-- The rest works with a string and with a table.
function commands.text(text)
  local ok, doc = pcall(json.decode, text)
  if not ok then fail("bad", "no JSON: " .. doc .. doc:sub(1, 9) .. tostring(doc)) end
  m:set(1, doc)
end

function commands.tested(text)
  local ok, doc = pcall(json.decode, text)
  if not ok or type(doc) ~= "table" then return { error = "want an object" } end
  return { doc, ok and doc or nil }
end

function commands.default(text)
  local ok, doc = pcall(json.decode, text)
  if not ok then doc = {} end
  m:set(1, doc)
end

local function try(text) return pcall(json.decode, text) end

function commands.helper(text)
  local ok, doc = try(text)
  assert(ok, doc)
  return doc
end

function commands.table(text)
  local ok, err = pcall(json.decode, text)
  if not ok then return { type(err) == "table" and err.message or err } end
end

function commands.other(text)
  local _, err = pcall(function() pcall(json.decode, text) error("no") end)
  return { err }
end

return { name = "caught", version = 1, commands = commands }
