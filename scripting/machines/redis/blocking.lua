-- Blocked clients. They are served in the order in which they blocked, within the entry that
-- writes their key, and their replies wait here until their server collects them.
--
-- A blocking command that finds nothing returns nil and its need:
--
--   type, keys, ms   what it waits for, and how long
--   way              the name of its row in `ways`, which may read more fields
--   group            of a stream; if one need of a group gets nothing, so do the next
--   again            other arguments to repeat it with
--
-- A write only marks the queues of its keys. It cannot tell whether a transaction is open, so the
-- API sends serve_blocked behind it, or at the end of the transaction. For other writers a timer
-- does that in the next entry.
--
-- The API calls a blocking command with one table, so that a user needs no right but that to the
-- command. The table has a `holder`, which stands for the server, and some of these fields:
--
--   args, number   run the command, and give it a ticket with this number if it finds nothing
--   list           return the holder's epoch and the numbers of its served tickets; writes nothing
--   fetch          return the encoded reply of this ticket, or false; writes nothing
--   claim          end these tickets, whose replies will be sent
--   stop           end these tickets unless they are served
--   leave          end these tickets, and return what they have taken
--   renew          keep the holder
--
-- A reply that has taken something is sent only after its claim. If none comes within CLAIM_MS, the
-- server is taken for dead: what it was served is returned, and its tickets end. A server that was
-- only slow sees another epoch, and repeats its commands.
--
-- A command that has no ticket waits at its node, and is repeated after an event; see `wait`.

local db, names, reply, waiters = require "db", require "names", require "reply", require "waiters"
local tickets, places, ready = waiters.tickets, waiters.places, waiters.ready
local holders, mortal, scope = waiters.holders, waiters.mortal, names.scope
local exempt, uncounted = state.exempt, state.uncounted

local replies = uncounted(state.map("blocked_replies")) -- number -> MessagePack
local readers = uncounted(state.map("blocked_readers")) -- number -> the tickets that have this reply
local serving = uncounted(state.value("blocked_late"))  -- true while the timer serve_late has not succeeded

local CLAIM_MS, LEASE_MS = 3000, 60000
local MAX_TICKETS, MAX_PLACES, MAX_KEYS = 32768, 32768, 1024
local MAX_ARGUMENT_BYTES = 64 * 1024 -- of a command with a ticket
local MAX_REPLY_BYTES = 4 * 1024 * 1024 + 32 * 1024

-- One call serves or returns replies of about MAX_WORK bytes, and leaves the rest to the timer.
local MAX_WORK, VISIT_WORK, REPLY_WORK = 16 * 1024 * 1024, 256, 1024
local MAX_OVERDUE = 1024 -- rows of each map that the timer reads at once

-- A way is how a kind of command is served:
--
--   try(need, i)       returns the reply from key i or nil, and a table for undo if it has taken
--                      something
--   undo(note, reply)  returns what try has taken
--   same(need, i)      optional: a text that is equal for needs that get the same reply
--   drains             after try has returned nil, the rest of the queue gets nothing either
local ways = {}

-- The other files add their blocking commands to `commands`, each a call of blocking.call.
local blocking = { ways = ways, commands = {} }

local function name_of(holder, number) return holder .. ":" .. number end

-- wake tells the server of a ticket to look at its tickets. `woken` has the topics of this call.
local function wake(t, woken)
  scope(t.database)
  local topic = waiters.topic(t.need.keys[1], t.need.type)
  if not woken[topic] then emit(topic) end
  woken[topic] = true
end

-- finish marks a ticket as served. Without a reply, its server repeats the command.
local function finish(name, t, woken)
  waiters.dequeue(t)
  t.turn, t.due = waiters.next(), t.undo and ctx.time() + CLAIM_MS
  if t.reply then readers:add(t.reply, 1) end
  tickets:set(name, t)
  wake(t, woken)
end

-- store returns the number of a new reply, and its size.
local function store(result)
  local number, text = waiters.next(), msgpack.pack(result)
  assert(#text <= MAX_REPLY_BYTES)
  replies:set(number, text)
  return number, #text
end

local function try(t, i)
  local result, undo = ways[t.need.way].try(t.need, i)
  if not result then return nil end
  local number, size = store(result)
  return number, size, undo
end

-- attempt sets the reply of a ticket from key i. It returns its size, or nil if the ticket goes on
-- waiting. `shared` has the replies of the queue by their `same`.
local function attempt(t, i, shared)
  local way = ways[t.need.way]
  local same = way.same and way.same(t.need, i)
  if same and shared[same] then
    t.reply = shared[same]
    return 0
  end
  local ok, number, size, undo = pcall(try, t, i)
  if not ok then
    local failure = number
    if type(failure) ~= "table" or failure.code == "error" then return MAX_REPLY_BYTES end
    number, size = store { err = failure.code:upper() .. " " .. failure.message }
  end
  if same then shared[same] = number end
  t.reply, t.undo = number, undo
  return number and size + REPLY_WORK
end

-- serve_queue returns the work that is left.
local function serve_queue(queue, work, woken)
  local shared, is_exhausted, t, i = {}, {}, nil, nil
  for place in waiters.walk(queue) do
    if work <= 0 then
      waiters.mark(queue)
      return work
    end
    local name, group = place[1], place[3]
    if not (group and is_exhausted[group]) then
      t, i = tickets:get(name), place[2]
      scope(t.database)
      local size = attempt(t, i, shared)
      if size then
        finish(name, t, woken)
      elseif ways[t.need.way].drains then
        return work
      elseif group then
        is_exhausted[group] = true
      end
      work = work - VISIT_WORK - (size or 0)
    end
  end
  if t and t.need.type == "stream" then db.note_expiry(t.need.keys[i]) end
  return work
end

local function serve()
  local work, woken, selected = MAX_WORK, {}, scope()
  while work > 0 and ready:len() > 0 do
    local queue = ready:at(1, { by = "value" })
    ready:delete(queue)
    work = serve_queue(queue, work, woken)
  end
  scope(selected)
  waiters.arm()
end

-- remove deletes a ticket, and its reply unless others have it too.
local function remove(name, t)
  if t.place then waiters.dequeue(t) end
  if t.reply and readers:add(t.reply, -1) == 0 then
    readers:delete(t.reply)
    replies:delete(t.reply)
  end
  tickets:delete(name)
end

-- abandon is remove for a ticket whose reply is not sent. It returns its work.
local function abandon(name, t)
  local text = t.undo and replies:get(t.reply)
  remove(name, t)
  if not text then return VISIT_WORK end
  scope(t.database)
  if not pcall(ways[t.need.way].undo, t.undo, msgpack.unpack(text)) then
    print("what was popped for a client that has left is lost: its key has another type now")
  end
  return REPLY_WORK + #text
end

-- abandon_all abandons rows of `tickets` until some work is done; the rest is returned when it is
-- due. The last to be served is the first, so that elements get their old order.
local function abandon_all(rows, work)
  table.sort(rows, function(a, b) return (a[2].turn or 0) > (b[2].turn or 0) end)
  for _, row in ipairs(rows) do
    if work > 0 or not row[2].undo then work = work - abandon(row[1], row[2]) end
  end
end

-- dismiss ends a holder. It adds its tickets that have taken something to a list, and ends the
-- others.
local function dismiss(holder, taken, woken)
  holders:delete(holder)
  for _, row in ipairs(tickets:range(holder .. ":", holder .. ";")) do
    wake(row[2], woken)
    if row[2].undo then taken[#taken + 1] = row else remove(row[1], row[2]) end
  end
end

-- renew returns the epoch of a holder, which it creates if necessary.
local function renew(holder, is_due)
  local h = holders:get(holder) or { epoch = waiters.next(), due = 0 }
  if is_due or h.due < ctx.time() + LEASE_MS / 2 then
    holders:set(holder, { epoch = h.epoch, due = ctx.time() + LEASE_MS })
  end
  return h.epoch
end

-- ticket_of returns the name and the row of a ticket.
local function ticket_of(request, number)
  local name = name_of(request.holder, number)
  return name, tickets:get(name)
end

local function leave(request)
  local rows = {}
  for _, number in ipairs(request.leave or {}) do
    local name, t = ticket_of(request, number)
    if t and not rows[name] then rows[#rows + 1], rows[name] = { name, t }, true end
  end
  abandon_all(rows, MAX_WORK)
end

-- update returns for each of `claim` and then of `stop` whether the ticket has a reply.
local function update(request)
  local answers = {}
  for _, number in ipairs(request.claim or {}) do
    local name, t = ticket_of(request, number)
    answers[#answers + 1] = t ~= nil and t.reply ~= nil
    if t then remove(name, t) end
  end
  for _, number in ipairs(request.stop or {}) do
    local name, t = ticket_of(request, number)
    answers[#answers + 1] = t ~= nil and t.reply ~= nil
    if t and not t.reply then remove(name, t) end
  end
  leave(request)
  if request.renew and holders:has(request.holder) then renew(request.holder, true) end
  if request.leave then serve() else waiters.arm() end
  return answers
end

-- look answers `list` and `fetch`.
local function look(request)
  wait({ "none" }, 0) -- it returns at once, and lets a node answer without an entry
  if request.fetch then
    local _, t = ticket_of(request, request.fetch)
    return t ~= nil and t.reply ~= nil and replies:get(t.reply)
  end
  local list = { (holders:get(request.holder) or { epoch = 0 }).epoch }
  for i, name in ipairs(tickets:keys { by = "served", prefix = { request.holder } }) do
    list[i + 1] = tonumber(name:sub(#request.holder + 2))
  end
  return list
end

local function topics_of(need)
  local topics = {}
  for i, key in ipairs(need.keys) do topics[i] = waiters.topic(key, need.type) end
  return topics
end

local function has_room(need, args)
  local bytes = 0
  for _, arg in ipairs(args) do bytes = bytes + #arg end
  return bytes <= MAX_ARGUMENT_BYTES and #need.keys <= MAX_KEYS and tickets:len() < MAX_TICKETS
    and places:len() + #need.keys <= MAX_PLACES
end

-- wait_at_node ends the command, which is called again after an event. It returns only when the
-- time is up.
local function wait_at_node(need)
  wait(topics_of(need), need.ms, need.again)
  return reply.NO_ARRAY
end

-- block returns the reply of a command, or {ticket = {epoch, ms, topics, arguments to repeat}}.
local function block(f, request)
  local selected, name = scope(), name_of(request.holder, request.number)
  leave(request)
  scope(selected)
  if ready:len() > 0 then serve() end -- those who wait come first
  local result, need = f(request.args)
  if not need then
    if ready:len() > 0 then serve() end
    return result
  end
  if not has_room(need, request.args) then return wait_at_node(need) end
  if tickets:has(name) then fail("bad_arguments", "the ticket exists") end
  local ticket = { renew(request.holder), need.ms or 0, topics_of(need), need.again or {} }
  need.again = nil
  waiters.enter(name, { holder = request.holder, database = selected, need = need })
  for _, key in ipairs(need.type == "stream" and need.keys or {}) do db.note_expiry(key) end
  waiters.arm()
  return { ticket = ticket }
end

-- call carries out a blocking command. f is a function of the list of its arguments, which are
-- checked as by `strict`; that would refuse the table of the API.
local function call(f, ...)
  local request = ...
  if type(request) == "table" and type(request.holder) == "string" and request.holder:find("^%w+$") then
    if request.args then return block(f, request) end
    if request.list or request.fetch then return look(request) end
    return update(request)
  end
  local args = { ... }
  for i = 1, select("#", ...) do
    if type(args[i]) ~= "string" and type(args[i]) ~= "number" then
      fail("bad_arguments", "argument " .. i .. " must be a string or a number")
    end
    args[i] = tostring(args[i])
  end
  local result, need = f(args)
  return need and wait_at_node(need) or result
end

-- Blocking commands consume, so they pass at the size limit. So does what serves or undoes them.
function blocking.call(f, ...) return exempt(call, f, ...) end

-- serve_blocked serves the clients whose keys have been written.
function db.commands.serve_blocked()
  if ready:len() > 0 then exempt(serve) end
end

db.private.serve_blocked = true

local function overdue(map) return map:range { by = "due", to = ctx.time(), limit = MAX_OVERDUE } end

-- attend is the timer. It leaves the serving to another, because a command that exceeds a
-- limit cannot arm the timer again.
local function attend()
  local silent, is_dismissed, taken, woken = reply.column(overdue(holders), 1), {}, {}, {}
  waiters.disarm()
  for _, row in ipairs(overdue(tickets)) do silent[#silent + 1] = row[2].holder end
  for _, holder in ipairs(silent) do
    if not is_dismissed[holder] then dismiss(holder, taken, woken) end
    is_dismissed[holder] = true
  end
  abandon_all(taken, MAX_WORK)
  for _, row in ipairs(overdue(mortal)) do
    local queue, key = row[1], row[2].key
    mortal:delete(queue)
    scope(row[2].database)
    if db.kind(key) == db.STREAM then db.note_expiry(key) else waiters.mark(queue) end
  end
  if ready:len() == 0 then return waiters.arm() end
  serving:set(true)
  timer.at(0, "serve_late")
  timer.at(0, "check_served")
end

function db.internal.attend_blocked() exempt(attend) end

function db.internal.serve_late()
  exempt(serve)
  serving:delete()
end

-- check_served gives up on the queues that serve_late could not serve within the limits. Their
-- clients repeat their commands, so only those get an error who ask for too much.
function db.internal.check_served()
  if not serving:get() then return end
  local woken = {}
  for _, queue in ipairs(ready:keys()) do
    for _, row in ipairs(places:range(queue, queue .. ":")) do
      finish(row[2][1], tickets:get(row[2][1]), woken)
    end
  end
  serving:delete()
  ready:remove { all = true }
  waiters.arm()
end

-- clear ends all tickets, and returns what they have taken. Their servers repeat the commands.
function blocking.clear()
  local rows, woken = tickets:range(), {}
  for _, row in ipairs(rows) do wake(row[2], woken) end
  abandon_all(rows, math.huge)
  for _, map in ipairs { ready, holders, mortal } do map:remove { all = true } end
  serving:delete()
  waiters.arm()
  scope(0)
end

-- check raises an error unless the rows fit each other.
function blocking.check()
  local uses = 0
  for _, place in places:pairs() do assert(tickets:get(place[1]).place, "a place without a ticket") end
  for _, t in tickets:pairs() do uses = uses + (t.reply and 1 or 0) end
  for number in replies:pairs() do uses = uses - readers:get(number) end
  assert(uses == 0 and replies:len() == readers:len(), "replies and tickets differ")
end

return blocking
