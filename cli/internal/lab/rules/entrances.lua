-- Adds an entrance to each function of a script. WithEntrance fills in the first line.

local machine, entrance = {}, ""

-- text is a result as the clients of all entrances see it.
local function text(result) return result == nil and "" or tostring(result) end

local function respond(run, call) return { body = text(run(unpack(json.decode(call).args))) } end

local function add_routes()
  machine.routes = machine.routes or {}
  for name, run in pairs(machine.commands) do
    local function post(request) return respond(run, request.body) end
    machine.routes["POST /call/" .. name] =
      entrance == "webhook" and { webhook = "body", run = post } or post
  end
  for name, run in pairs(machine.queries) do
    machine.routes["GET /call/" .. name .. "/{call}"] =
      function(request) return respond(run, request.params.call) end
  end
end

-- For each command NAME, later_NAME(id, …) has it run by a timer or an answer. The query outcome(id)
-- then returns "=" and its result.
local function add_deferred()
  local outcomes, later = state.map("outcomes"), {}
  local echo = entrance == "answer" and service("echo")
  machine.internal = machine.internal or {}
  for name, run in pairs(machine.commands) do
    local internal = "run_" .. name
    local function finish(id, ...) outcomes:set(id, "=" .. text(run(...))) end
    if echo then
      machine.internal[internal] = function(_, ...) finish(...) end
      later["later_" .. name] = function(id, ...) echo:call(id, internal, id, ...) end
    else
      machine.internal[internal] = finish
      later["later_" .. name] = function(id, ...) timer.at(ctx.time() + 1, internal, id, ...) end
    end
  end
  for name, run in pairs(later) do machine.commands[name] = run end
  machine.queries.outcome = function(id) return outcomes:get(id) or "" end
end

if entrance == "route" or entrance == "webhook" then add_routes() else add_deferred() end
return machine
