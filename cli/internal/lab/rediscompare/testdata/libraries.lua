-- Runs a function of the libraries on ARGV, and describes what it returns or why it fails.

-- show does not depend on the order of keys or on how tostring writes a number.
local function show(v)
  if type(v) == "number" then return v ~= v and "nan" or ("%.17g"):format(v) end
  if type(v) == "string" then return "'" .. v .. "'" end
  if type(v) ~= "table" then return v == cjson.null and "null" or tostring(v) end
  local parts = {}
  for key, element in pairs(v) do parts[#parts + 1] = show(key) .. "=" .. show(element) end
  table.sort(parts)
  return "{" .. table.concat(parts, ",") .. "}"
end

local functions = {
  decode = cjson.decode,
  encode = function(text) return cjson.encode(cjson.decode(text)) end,
  pack = function(text) return cmsgpack.pack(cjson.decode(text), text) end,
  unpack = cmsgpack.unpack,
  limit = function(data, n) return cmsgpack.unpack_limit(data, n % 3, n % 2) end,
  repack = function(data) return cjson.encode((cmsgpack.unpack(data))) end,
  size = struct.size,
  struct = function(format, ...)
    local data = struct.pack(format, ...)
    return data, struct.unpack(format, data)
  end,
}

local results = { pcall(functions[ARGV[1]], unpack(ARGV, 2)) }
if results[1] then return show(results) end
-- Data may be both too short and wrong. Redis notices what comes first, and Tidelock the length.
if results[2]:find(" in input.$") or results[2]:find("table index is nil") then return "bad data" end
return "error: " .. results[2]:gsub("^user_script:%d+: ", ""):gsub("^bad argument.-%(", "(")
