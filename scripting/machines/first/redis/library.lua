-- The global variables of the scripts that EVAL runs, except KEYS and ARGV.

local db, reply = require "db", require "reply"

-- callable has the commands that are defined by now, and the arguments that they take.
local callable = {}
for _, functions in ipairs { db.commands, db.queries } do
  for name, f in pairs(functions) do
    local _, count, variadic = strict(f)
    callable[name] = { f = f, least = count, most = variadic and math.huge or count }
  end
end
callable.watch, callable.get.f = nil, db.get
callable.echo = { least = 1, most = 1, f = tostring }
callable.ping = { least = 0, most = 1, f = function(text) return text or { ok = "PONG" } end }

-- to_lua converts a reply to what a script gets for it in RESP 2.
local function to_lua(r)
  if r == nil or r == json.null then return false end
  if type(r) == "boolean" then return r and 1 or 0 end
  if type(r) ~= "table" then return r end
  if r.ok then return { ok = r.ok } end
  if r.double then return reply.score(r.double) end
  if r.integer then return tonumber(r.integer) end
  if r.no_array then return false end
  if r.subscribers then return 0 end -- replicas do not know them
  local list = {}
  for i, row in ipairs(r.map or r.pairs or {}) do
    list[2 * i - 1] = to_lua(row[1])
    list[2 * i] = to_lua(row[2])
  end
  for i, element in ipairs(r.set or r) do list[i] = to_lua(element) end
  return list
end

local redis = {
  LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
  REDIS_VERSION = "7.0.15", REDIS_VERSION_NUM = 0x07000f,
  sha1hex = sha1,
}

function redis.call(...)
  local args, n = { ... }, select("#", ...)
  if n == 0 then fail("err", "Please specify at least one argument for this redis lib call") end
  for i = 1, n do
    if type(args[i]) == "number" then
      args[i] = reply.score(args[i])
    elseif type(args[i]) ~= "string" then
      fail("err", "Lua redis lib command arguments must be strings or integers")
    end
  end
  local command = callable[args[1]:lower()] or fail("err", "Unknown Redis command called from script")
  if n - 1 < command.least or n - 1 > command.most then
    fail("err", "Wrong number of args calling Redis command from script")
  end
  return to_lua(command.f(unpack(args, 2)))
end

-- error_text returns what pcall has caught as an error of Redis.
local function error_text(e)
  if type(e) ~= "table" then return "ERR " .. tostring(e) end
  if type(e.err) == "string" then return e.err end
  return tostring(e.code or "err"):upper() .. " " .. tostring(e.message or "unknown error")
end

function redis.pcall(...)
  local ok, result = pcall(redis.call, ...)
  if ok then return result end
  return { err = error_text(result) }
end

function redis.error_reply(text) return { err = (text:gsub("^%-", "")) } end
function redis.status_reply(text) return { ok = text } end
function redis.replicate_commands() return true end
function redis.log() end -- a machine touches nothing outside

function redis.setresp(version)
  if version ~= 2 then fail("err", "scripts get their replies in RESP 2 only") end
end

-- caught turns the failure of a command into its text, which scripts expect from pcall.
local function caught(ok, ...)
  local e = ...
  if not ok and type(e) == "table" and (e.err or e.code and e.message) then
    return false, error_text(e)
  end
  return ok, ...
end

local function encode_json(value)
  return type(value) == "table" and next(value) == nil and "{}" or json.encode(value)
end

local function pack_all(...)
  local parts = { ... }
  for i = 1, select("#", ...) do parts[i] = msgpack.pack(parts[i]) end
  return table.concat(parts)
end

-- without_nulls replaces json.null by nil, which cmsgpack gives for it.
local function without_nulls(value)
  if value == json.null then return nil end
  if type(value) ~= "table" then return value end
  local copy = {}
  for key, element in pairs(value) do copy[key] = without_nulls(element) end
  return copy
end

local globals = {
  redis = redis, string = string, math = math, bit = bit,
  table = setmetatable({ getn = function(t) return #t end }, { __index = table }),
  cjson = { encode = encode_json, decode = json.decode, null = json.null },
  cmsgpack = { pack = pack_all, unpack = function(s) return without_nulls(msgpack.unpack(s)) end },
  pcall = function(...) return caught(pcall(...)) end,
  assert = assert, error = error, getmetatable = getmetatable, ipairs = ipairs, next = next,
  pairs = pairs, rawequal = rawequal, rawget = rawget, rawset = rawset, select = select,
  setmetatable = setmetatable, tonumber = tonumber, tostring = tostring, type = type,
  unpack = unpack, xpcall = xpcall, _VERSION = "Lua 5.1",
}

setmetatable(globals, {
  __index = function(_, name)
    error("Script attempted to access nonexistent global variable '" .. name .. "'", 2)
  end,
})

return { globals = globals, error_text = error_text }
