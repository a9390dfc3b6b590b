-- EVAL and its kin. Scripts are part of the state, so EVALSHA works on every node.

local db, parse, reply = require "db", require "parse", require "reply"
local library = require "library"
local commands, queries = db.commands, db.queries

local scripts = state.map("scripts") -- SHA-1 -> text

local ENVIRONMENT = {
  __index = library.globals,
  __newindex = function() error("Attempt to modify a readonly table", 2) end,
}

-- to_reply converts what a script returns.
local function to_reply(value)
  local kind = type(value)
  if kind == "string" or value == true then return value end
  if kind == "number" then
    if math.abs(value) < 2 ^ 53 then return (math.modf(value)) end
    return { integer = math.abs(value) < 2 ^ 63 and tostring(value) or "-9223372036854775808" }
  end
  if kind ~= "table" then return json.null end
  if type(rawget(value, "err")) == "string" then return { err = value.err } end
  if type(rawget(value, "ok")) == "string" then return { ok = value.ok } end
  if type(rawget(value, "double")) == "number" then return { double = value.double } end
  local list = {}
  for i, element in ipairs(value) do list[i] = to_reply(element) end
  return list
end

local function compiled(text, environment)
  local f, problem = compile(text, environment, "user_script")
  return f or fail("err", "Error compiling script (new function): " .. problem)
end

local function run(text, numkeys, args)
  local n, rest = parse.integer(numkeys), {}
  if n < 0 then fail("err", "Number of keys can't be negative") end
  if n > #args then fail("err", "Number of keys can't be greater than number of args") end
  for i = n + 1, #args do rest[i - n] = args[i] end
  local environment = setmetatable({ KEYS = parse.head(args, n), ARGV = rest }, ENVIRONMENT)
  local ok, result = pcall(compiled(text, environment)) -- undoes the writes of a script that fails
  if ok then return to_reply(result) end
  return { err = library.error_text(result) .. " script: " .. sha1(text) }
end

local function remember(text)
  local name = sha1(text)
  if not scripts:has(name) then scripts:set(name, text) end
  return name
end

function queries.eval_ro(script, numkeys, ...) return run(script, numkeys, { ... }) end

function commands.eval(script, numkeys, ...)
  remember(script)
  return run(script, numkeys, { ... })
end

function commands.evalsha(sha, numkeys, ...)
  local text = scripts:get(sha:lower()) or fail("noscript", "No matching script. Please use EVAL.")
  return run(text, numkeys, { ... })
end

queries.evalsha_ro = commands.evalsha

local subcommands = {}

function subcommands.load(text, extra)
  if not text or extra then parse.wrong_count("script|load") end
  compiled(text, {})
  return remember(text)
end

function subcommands.exists(...)
  local list = { ... }
  if #list == 0 then parse.wrong_count("script|exists") end
  for i = 1, #list do list[i] = scripts:has(list[i]:lower()) end
  return list
end

function subcommands.flush(...)
  parse.options({ ... }, { sync = 0, async = 0 })
  scripts:remove {}
  return reply.OK
end

function subcommands.kill() fail("notbusy", "No scripts in execution right now.") end

function commands.script(subcommand, ...)
  local f = subcommands[subcommand:lower()] or fail("err", "unknown subcommand '" .. subcommand .. "'")
  return f(...)
end
