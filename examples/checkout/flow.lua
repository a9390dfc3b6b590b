-- flow: workflows as straight code. Each answer runs the function of the workflow again from its
-- beginning. A finished step returns what the journal has. The first new step ends the run, which
-- undoes its writes, and is then carried out. So only w.once and the last run change the state.

---@class Step
---@field label string
---@field result any

---@type tidelock.Map<Step[]>
local journals = state.map("journals") -- by workflow and id: the steps so far
local flow = {}

local PAUSED = "the workflow waits for a step"

-- steps returns the argument w of a run. w.next is the step at which the run has paused.
---@param journal Step[]
local function steps(journal, name, id)
  local w, n = {}, 0

  local function step(label, begin)
    n = n + 1
    if not journal[n] then
      w.next = { label = label, begin = begin }
      error(PAUSED, 0)
    end
    if journal[n].label ~= label then -- a push has changed the order of the steps
      error("step " .. n .. " of " .. name .. " was " .. journal[n].label .. ", not " .. label)
    end
    return journal[n].result
  end

  -- once calls f in one run, and returns its result in all.
  function w.once(label, f)
    return step(label, function() return true, f() end)
  end

  -- request returns the answer of a service, or the timeout.
  function w.request(label, to, request)
    return step(label, function() to:request(request, name, id) end)
  end

  -- undo is a request that has to succeed. After a refusal the call is held for the operator.
  function w.undo(label, to, request)
    local answer = w.request(label, to, request)
    if answer.status >= 300 then fail("undo_refused", label .. " has the status " .. answer.status) end
  end

  return w
end

-- define adds a workflow to the table internal, and returns the function that starts it for an id.
function flow.define(internal, name, body)
  local function run(id, journal)
    local w = steps(journal, name, id)
    local ok, why = pcall(body, w, id)
    if ok then
      journals:delete(name .. " " .. id)
      return
    end
    if why ~= PAUSED then error(why, 0) end
    local is_done, result = w.next.begin()
    journal[#journal + 1] = { label = w.next.label, result = result }
    if is_done then return run(id, journal) end
    journals:set(name .. " " .. id, journal)
  end

  internal[name] = function(answer, id)
    local journal = journals:get(name .. " " .. id)
    journal[#journal].result = answer
    run(id, journal)
  end

  return function(id) run(id, {}) end
end

-- running returns the number of workflows that have not ended.
function flow.running() return journals:len() end

return flow
