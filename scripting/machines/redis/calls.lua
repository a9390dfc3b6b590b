-- The table `redis` of scripts: how they call commands. library.lua describes a run.

local db, reply = require "db", require "reply"
local stream_reads, subscribers = require "stream_reads", require "subscribers"

-- callable has the commands that are defined by now, and the arguments that they take.
local callable = {}
for _, functions in ipairs { db.commands, db.queries } do
  for name, f in pairs(functions) do
    local _, count, variadic = strict(f)
    callable[name] = not db.private[name] and {
      f = f, least = count, most = variadic and math.huge or count, writes = functions == db.commands,
    } or nil
  end
end
callable.get.f, callable.xread.writes = db.get, false
callable.echo = { least = 1, most = 1, f = tostring }
callable.ping = { least = 0, most = 1, f = function(text) return text or { ok = "PONG" } end }
callable.select = { least = 1, most = 1, f = function(number)
  db.select(number)
  return reply.OK
end }

for name in ([[
  auth blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin client cluster config discard eval
  eval_ro evalsha evalsha_ro exec hello multi psubscribe punsubscribe quit reset script subscribe
  unsubscribe unwatch watch
]]):gmatch("%S+") do
  callable[name] = { least = 0, most = math.huge, f = function()
    fail("err", "This Redis command is not allowed from script")
  end }
end

for _, name in ipairs { "xread", "xreadgroup" } do
  local read = callable[name].f
  callable[name].f = function(...)
    if stream_reads.blocks({ ... }, name == "xreadgroup") then
      fail("err", name .. " command is not allowed with BLOCK option from scripts")
    end
    return read(...)
  end
end

-- to_lua converts a reply to what a script gets for it in a version of the protocol.
local function to_lua(r, resp)
  if r == nil or r == json.null or type(r) == "table" and r.no_array then
    if resp == 2 then return false end
    return nil
  end
  if type(r) == "boolean" then return r and 1 or 0 end
  if type(r) ~= "table" then return r end
  local t = {}
  if r[1] ~= nil then
    for i, element in ipairs(r) do t[i] = type(element) == "string" and element or to_lua(element, resp) end
    return t
  end
  if r.ok then return { ok = r.ok } end
  if r.double then return resp == 2 and reply.score(r.double) or { double = r.double } end
  if r.integer then return tonumber(r.integer) end
  if resp == 3 and (r.map or r.keyed or r.set) then
    for _, row in ipairs(r.map or r.keyed or {}) do t[row[1]] = to_lua(row[2], resp) end
    for _, member in ipairs(r.set or {}) do t[member] = true end
    return r.set and { set = t } or { map = t }
  end
  if r.set or r.keyed or r.pairs and resp == 3 then return to_lua(r.set or r.keyed or r.pairs, resp) end
  for i, row in ipairs(r.map or r.pairs or {}) do
    t[2 * i - 1] = to_lua(row[1], resp)
    t[2 * i] = to_lua(row[2], resp)
  end
  return t
end

local function call(run, ...)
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
  if command.writes and run.read_only then
    fail("err", "Write commands are not allowed from read-only scripts.")
  end
  local r = command.f(unpack(args, 2))
  local channel = type(r) == "table" and r ~= json.null and r.subscribers
  if not channel then return to_lua(r, run.resp) end
  local counts = run.subscribers or {} -- they cannot change within a run
  run.subscribers, counts[channel] = counts, counts[channel] or subscribers.count(channel)
  return counts[channel]
end

local calls = { NOTHING = {} } -- it is read-only, as all that is made while the script loads

-- error_text returns what pcall has caught as an error of Redis.
function calls.error_text(e)
  if type(e) ~= "table" then return "ERR " .. tostring(e) end
  if type(e.err) == "string" then return e.err end
  return tostring(e.code or "err"):upper() .. " " .. tostring(e.message or "unknown error")
end

local redis = {
  LOG_DEBUG = 0, LOG_VERBOSE = 1, LOG_NOTICE = 2, LOG_WARNING = 3,
  REPL_NONE = 0, REPL_AOF = 1, REPL_SLAVE = 2, REPL_REPLICA = 2, REPL_ALL = 3,
  REDIS_VERSION = "7.0.15", REDIS_VERSION_NUM = 0x07000f,
}

local WRONG_ARGUMENTS = "ERR wrong number or type of arguments"

function redis.error_reply(text)
  if type(text) ~= "string" then return { err = WRONG_ARGUMENTS } end
  text = text:gsub("^%-", "")
  return { err = text == "" and "ERR" or text:find(" ", 1, true) and text or "ERR " .. text }
end

function redis.status_reply(text)
  return type(text) == "string" and { ok = text } or { err = WRONG_ARGUMENTS }
end

function redis.sha1hex(...)
  if select("#", ...) ~= 1 then fail("err", "wrong number of arguments") end
  return sha1(...)
end

function redis.log(level, ...)
  if select("#", ...) == 0 then fail("err", "redis.log() requires two arguments or more.") end
  if not tonumber(level) then fail("err", "First argument must be a number (log level).") end
  if tonumber(level) >= redis.LOG_NOTICE then print(...) end
end

function redis.replicate_commands() return true end

function redis.set_repl(flags)
  if flags ~= redis.REPL_ALL then fail("err", "every write is replicated: set_repl takes only REPL_ALL") end
end

function redis.breakpoint() return false end
function redis.debug() end

local REDIS = { __index = redis }

-- new returns the table `redis` of a run.
function calls.new(run)
  return setmetatable({
    call = function(...) return call(run, ...) end,
    pcall = function(...)
      local ok, result = pcall(call, run, ...)
      if ok then return result end
      return { err = calls.error_text(result) }
    end,
    setresp = function(version)
      if version ~= 2 and version ~= 3 then fail("err", "RESP version must be 2 or 3.") end
      run.resp = version
    end,
  }, REDIS)
end

return calls
