-- The clients that are blocked, and the keys that may have something for them. blocking.lua
-- describes how they are served; this file only keeps their rows.
--
-- A ticket is named HOLDER:NUMBER and has these fields:
--
--   holder           who collects its reply
--   database, need   what it waits for; see blocking.lua
--   place            while it waits: its rank among all tickets
--   turn             once it is served: its rank among those that are
--   reply            then the number of its reply, unless that could not be stored
--   undo, due        if the reply has taken something: how to return that, and when

local scope = require("names").scope
local exempt, uncounted = state.exempt, state.uncounted

local tickets = uncounted(state.map("blocked", { order = "due", indexes = { served = { "holder", "turn" } } }))
local places = uncounted(state.map("blocked_places"))                      -- queue .. place -> {ticket, key number, group}
local ready = uncounted(state.map("blocked_ready", { order = "value" }))   -- queue -> its rank among these
local holders = uncounted(state.map("blocked_holders", { order = "due" })) -- holder -> {epoch, due}
local mortal = uncounted(state.map("blocked_expiry", { order = "due" }))   -- queue -> {due, database, key}
local alarm = uncounted(state.value("blocked_timer"))                      -- {id, at}
local counter = uncounted(state.value("blocked_count", 0))

local waiters = { tickets = tickets, places = places, ready = ready, holders = holders, mortal = mortal }

-- next returns a number that is greater than all before.
function waiters.next()
  local n = counter:get() + 1
  counter:set(n)
  return n
end

-- topic returns the topic that wakes the servers of the clients that wait for a key of the
-- selected database. A topic has at most 256 bytes.
function waiters.topic(key, type_name)
  local database = scope() == 0 and "" or "@" .. scope()
  return "__ready__:" .. type_name .. database .. ":" .. (#key > 200 and sha1(key) or key)
end

-- queue returns the name of the queue for a key. None is the start of another.
function waiters.queue(key, type_name) return #key .. waiters.topic(key, type_name) end

-- is_awaited reports whether a queue has a ticket.
function waiters.is_awaited(queue) return places:keys(queue, queue .. ":", 1)[1] ~= nil end

local PAGE = 64

-- walk iterates over the places of a queue. The caller may delete those that it has seen.
function waiters.walk(queue)
  local page, i = places:range(queue, queue .. ":", 2), 0 -- most writes serve one ticket
  return function()
    if i > 0 and i == #page then page, i = places:range(page[i][1] .. "\0", queue .. ":", PAGE), 0 end
    i = i + 1
    return page[i] and page[i][2]
  end
end

local function attend_at(at) return timer.at(at, "attend_blocked") end

-- arm sets the timer to the next time at which there is work.
function waiters.arm()
  local at, old = ready:len() > 0 and 0 or nil, alarm:get()
  for _, map in ipairs(at and {} or { tickets, holders, mortal }) do
    local _, row = map:at(1, { by = "due" })
    if row then at = math.min(at or row.due, row.due) end
  end
  if at == (old and old.at) then return end
  if old then timer.cancel(old.id) end
  if at then alarm:set { id = exempt(attend_at, at), at = at } else alarm:delete() end
end

-- disarm is called when the timer has fired.
function waiters.disarm() alarm:delete() end

-- mark notes that a queue has to be served.
function waiters.mark(queue)
  if ready:has(queue) or not waiters.is_awaited(queue) then return end
  ready:set(queue, waiters.next())
  if ready:len() == 1 then waiters.arm() end
end

-- each_place calls f with the name of each row that a ticket has in `places`, its key number and its
-- queue. It selects the database of the ticket.
local function each_place(t, f)
  scope(t.database)
  local place = ("%016d"):format(t.place)
  for i, key in ipairs(t.need.keys) do
    local queue = waiters.queue(key, t.need.type)
    f(queue .. place, i, queue)
  end
end

-- enter adds a ticket at the end of its queues.
function waiters.enter(name, t)
  t.place = waiters.next()
  each_place(t, function(row, i)
    if not places:has(row) then places:set(row, { name, i, t.need.group }) end
  end)
  tickets:set(name, t)
end

-- dequeue takes a ticket out of its queues. The caller stores or deletes it.
function waiters.dequeue(t)
  each_place(t, function(row, _, queue)
    places:delete(row)
    if mortal:has(queue) and not waiters.is_awaited(queue) then mortal:delete(queue) end
  end)
  t.place = nil
end

return waiters
