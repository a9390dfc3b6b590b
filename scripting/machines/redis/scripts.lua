-- EVAL and its kin. Scripts are part of the state, so EVALSHA works on every node.

local db, parse, reply = require "db", require "parse", require "reply"
local cache, library = require "cache", require "library"
local commands, queries = db.commands, db.queries

-- A result has at most 32 tables within each other, and a map takes three.
local MOST_DEPTH = 28

local function has(t, name, kind) return type(rawget(t, name)) == kind end

-- to_reply converts what a script returns. It calls no metamethods.
local function to_reply(value, resp, depth)
  local kind = type(value)
  if kind == "string" or value == true or value == false and resp == 3 then return value end
  if kind == "number" then
    if math.abs(value) < 2 ^ 53 then return (math.modf(value)) end
    return { integer = math.abs(value) < 2 ^ 63 and tostring(value) or "-9223372036854775808" }
  end
  if kind ~= "table" then return json.null end
  if depth > MOST_DEPTH then return { err = "ERR reached lua stack limit" } end
  if has(value, "err", "string") then return { err = value.err } end
  if has(value, "ok", "string") then return { ok = value.ok } end
  if has(value, "double", "number") then return { double = value.double } end
  if has(value, "big_number", "string") then return value.big_number end
  if has(value, "verbatim_string", "table") and has(value.verbatim_string, "string", "string") then
    return value.verbatim_string.string
  end
  local list = {}
  if has(value, "map", "table") then
    for key, element in pairs(value.map) do
      list[#list + 1] = { to_reply(key, resp, depth + 3), to_reply(element, resp, depth + 3) }
    end
    return { map = list }
  end
  if has(value, "set", "table") then
    for key in pairs(value.set) do list[#list + 1] = to_reply(key, resp, depth + 2) end
    return { set = list }
  end
  for i, element in ipairs(value) do list[i] = to_reply(element, resp, depth + 1) end
  return list
end

-- Only no-writes restricts a script here. The other flags are about states that a node is never in:
-- no replica is stale, and there are no slots. No flag lifts the size limit.
local FLAGS = {
  ["no-writes"] = true, ["allow-oom"] = true, ["allow-stale"] = true, ["no-cluster"] = true,
  ["allow-cross-slot-keys"] = true,
}

-- shebang returns a script without its line "#!lua flags=…", and the flags if it has that line.
local function shebang(text)
  if text:sub(1, 2) ~= "#!" then return text end
  local stop = text:find("\n", 1, true) or fail("err", "Invalid script shebang")
  local words, flags = text:sub(1, stop):gmatch("%S+"), {}
  local engine = words()
  if engine ~= "#!lua" then fail("err", "Unexpected engine in script shebang: " .. engine) end
  for word in words do
    local list = word:match("^flags=(.*)") or fail("err", "Unknown lua shebang option: " .. word)
    for flag in (list == "" and "" or list .. ","):gmatch("([^,]*),") do
      flags[flag] = FLAGS[flag] or fail("err", "Unexpected flag in script shebang: " .. flag)
    end
  end
  return text:sub(stop), flags
end

-- compiled returns the function of a script, and its flags.
local function compiled(text, environment)
  local body, flags = shebang(text)
  local f, problem = compile(body, environment, "user_script")
  return f or fail("err", "Error compiling script (new function): " .. problem), flags
end

local function evaluate(text, numkeys, args, is_query)
  local n, rest = parse.integer(numkeys), {}
  if n < 0 then fail("err", "Number of keys can't be negative") end
  if n > #args then fail("err", "Number of keys can't be greater than number of args") end
  for i = n + 1, #args do rest[i - n] = args[i] end
  local run = { keys = parse.head(args, n), args = rest, resp = 2 }
  local f, flags = compiled(text, library.environment(run))
  if is_query and flags and not flags["no-writes"] then
    fail("err", "Can not execute a script with write flag using *_ro command.")
  end
  run.read_only = is_query or flags and flags["no-writes"]
  local ok, result = pcall(f) -- undoes the writes of a script that fails
  if ok then return to_reply(result, run.resp, 1) end
  return { err = library.error_text(result) .. " script: " .. sha1(text) }
end

function queries.eval_ro(script, numkeys, ...) return evaluate(script, numkeys, { ... }, true) end

function commands.eval(script, numkeys, ...)
  cache.keep(script)
  return evaluate(script, numkeys, { ... })
end

local function recall(find, sha)
  return find(sha:lower()) or fail("noscript", "No matching script. Please use EVAL.")
end

function commands.evalsha(sha, numkeys, ...) return evaluate(recall(cache.use, sha), numkeys, { ... }) end

function queries.evalsha_ro(sha, numkeys, ...)
  return evaluate(recall(cache.get, sha), numkeys, { ... }, true)
end

local subcommands = {}

function subcommands.load(text, extra)
  if not text or extra then parse.wrong_count("script|load") end
  compiled(text, {})
  return cache.load(text)
end

function subcommands.exists(...)
  local list = { ... }
  if #list == 0 then parse.wrong_count("script|exists") end
  for i = 1, #list do list[i] = cache.get(list[i]:lower()) ~= nil end
  return list
end

function subcommands.flush(...)
  parse.options({ ... }, { sync = 0, async = 0 })
  cache.flush()
  return reply.OK
end

function subcommands.kill() fail("notbusy", "No scripts in execution right now.") end

function commands.script(subcommand, ...)
  local f = subcommands[subcommand:lower()] or fail("err", "unknown subcommand '" .. subcommand .. "'")
  return f(...)
end
