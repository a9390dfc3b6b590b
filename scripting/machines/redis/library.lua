-- The global variables of the scripts that EVAL runs. The table `redis` is in calls.lua.
--
-- A run of a script is a table with
--
--   keys, args    KEYS and ARGV
--   read_only     whether it may not write
--   resp          the version of the protocol in which it gets replies
--   environment   its global variables
--
-- What a script sets, such as the seed of math.random or the precision of cjson, ends with its run.

local calls = require "calls"

local READ_ONLY = "Attempt to modify a readonly table"

local function refuse_write() error(READ_ONLY, 2) end

-- guard returns a table that shows the fields of another, and cannot be assigned to.
local function guard(fields)
  return setmetatable({}, { __index = fields, __newindex = refuse_write, __metatable = calls.NOTHING })
end

local function copy(from, to)
  for name, value in pairs(from) do to[name] = value end
  return to
end

-- unplaced removes a line of this file from the beginning of a message.
local function unplaced(e) return type(e) == "string" and e:gsub("^library%.lua:%d+: ", "") or e end

-- caught turns the failure of a command into its text, which scripts expect from pcall.
local function caught(ok, ...)
  if ok then return ok, ... end
  local e = ...
  if type(e) == "table" and (e.err or e.code and e.message) then return false, calls.error_text(e) end
  return false, unplaced(e)
end

local function each(iterate)
  return function(t, f)
    for key, value in iterate(t) do
      local result = f(key, value)
      if result ~= nil then return result end
    end
  end
end

-- shared has the variables that are the same in every run.
local shared = {
  bit = bit, cmsgpack = cmsgpack, struct = struct,
  string = copy(string, { gfind = string.gmatch }),
  table = copy(table, { getn = function(t) return #t end, foreach = each(pairs), foreachi = each(ipairs) }),
  pcall = function(...) return caught(pcall(...)) end,
  assert = assert, error = error, getmetatable = getmetatable, ipairs = ipairs, next = next,
  pairs = pairs, rawequal = rawequal, rawget = rawget, rawset = rawset, select = select,
  setmetatable = setmetatable, tonumber = tonumber, tostring = tostring, type = type,
  unpack = unpack, xpcall = xpcall, _VERSION = "Lua 5.1",
}

-- makers has a function for each other variable, which a run calls when it first uses that.
local makers = {}

function makers.KEYS(run) return run.keys end
function makers.ARGV(run) return run.args end
function makers._G(run) return run.environment end
function makers.redis(run) return guard(calls.new(run)) end

function makers.loadstring(run)
  return function(text, name) return compile(text, run.environment, name) end
end

local MATH = { __index = copy(math, { mod = math.fmod }) }
local HALF, MOST_RANDOM = 2 ^ 24, 2 ^ 31 - 1

-- After randomseed, random gives the numbers of lrand48, as in Redis. Its 48 bits are two halves.
function makers.math()
  local own, high, low = setmetatable({}, MATH), nil, nil
  local function draw()
    if not high then return ctx.random(MOST_RANDOM) - 1 end
    local product = low * 0xECE66D + 11
    high, low = (high * 0xECE66D + low * 0x5DE + math.floor(product / HALF)) % HALF, product % HALF
    return (high * 128 + math.floor(low / 2 ^ 17)) % MOST_RANDOM
  end
  function own.randomseed(seed)
    seed = bit.tobit((math.modf(seed))) % 2 ^ 32
    high, low = math.floor(seed / 256), seed % 256 * 65536 + 0x330E
  end
  function own.random(lo, hi)
    local x = draw() / MOST_RANDOM
    if not lo then return x end
    lo, hi = hi and math.modf(lo) or 1, math.modf(hi or lo)
    if lo > hi then error("bad argument to 'random' (interval is empty)", 2) end
    return math.floor(x * (hi - lo + 1)) + lo
  end
  return guard(own)
end

-- A setting of cjson is {its table, its name there, its default, the greatest value of a number}.
local SETTINGS = {
  encode_max_depth = { { "encode", "max_depth", 1000, 2 ^ 31 - 1 } },
  decode_max_depth = { { "decode", "max_depth", 1000, 2 ^ 31 - 1 } },
  encode_number_precision = { { "encode", "precision", 14, 14 } },
  encode_invalid_numbers = { { "encode", "invalid_numbers", false } },
  decode_invalid_numbers = { { "decode", "invalid_numbers", true } },
  encode_keep_buffer = { { "encode", "keep_buffer", true } },
  encode_sparse_array = {
    { "encode", "sparse_convert", false }, { "encode", "sparse_ratio", 2, 2 ^ 31 - 1 },
    { "encode", "sparse_safe", 10, 2 ^ 31 - 1 },
  },
}
local SWITCHES, MOST_DEPTH = { [true] = true, [false] = false, on = true, off = false, null = "null" }, 1000

-- configure changes the settings for which there is a value, and returns all of the list.
local function configure(chosen, list, ...)
  local now = {}
  for i, setting in ipairs(list) do
    local which, name, default, most = unpack(setting)
    local value = select(i, ...)
    if value ~= nil then
      if most then value = tonumber(value) else value = SWITCHES[value] end
      if value == nil or most and not (value >= (#list > 1 and 0 or 1) and value <= most) then
        error("bad argument #" .. i .. " (invalid setting)", 2)
      end
      chosen[which] = chosen[which] or {}
      chosen[which][name] = name == "max_depth" and math.min(value, MOST_DEPTH) or value
    end
    now[i] = (chosen[which] or {})[name]
    if now[i] == nil then now[i] = default end
  end
  return unpack(now)
end

function makers.cjson()
  local chosen = {}
  return guard(setmetatable({
    null = cjson.null, new = makers.cjson, _NAME = "cjson", _VERSION = "2.1.0",
    encode = function(value) return cjson.encode(value, chosen.encode) end,
    decode = function(text) return cjson.decode(text, chosen.decode) end,
  }, {
    __index = function(_, name)
      return SETTINGS[name] and function(...) return configure(chosen, SETTINGS[name], ...) end
    end,
  }))
end

local RUN = {} -- the key of the run among its variables

local VARIABLES = {
  __index = function(variables, name)
    local value = shared[name] or makers[name] and makers[name](variables[RUN])
    if value == nil then
      error("Script attempted to access nonexistent global variable '" .. tostring(name) .. "'", 2)
    end
    variables[name] = value
    return value
  end,
}

local library = {}

-- environment returns the global variables of a run.
function library.environment(run)
  run.environment = guard(setmetatable({ [RUN] = run }, VARIABLES))
  return run.environment
end

-- error_text returns the reply for an error that has ended a script.
function library.error_text(e)
  local text = calls.error_text(unplaced(e))
  local at = text:find("attempt to change a table that was made while the script loaded", 1, true)
    or text:find("cannot change a protected metatable", 1, true)
  return at and text:sub(1, at - 1) .. READ_ONLY or text
end

return library
