-- Keyspace notifications. No script runs when a row expires, so while the class x is on, `due` has
-- a copy of the times of keys, and a timer reports them.

local names = require "names"
local rows, scope, exempt = names.rows, names.scope, state.exempt

local setting = state.value("notify")           -- letters of ORDER; nil: none
local due = state.map("due", { order = "at" })  -- name -> {at, key, since}
local since = state.value("due_since")          -- when x was turned on; older rows are void
local alarm = state.value("due_timer")          -- {id, at}

local ALL = "g$lshzxetd"
local ORDER = ALL .. "nKE"
local MAX_CHANNEL = 256
local MAX_REPORTED = 64 -- keys that one timer reports; each takes two events

local notify = { setting = setting }

local function has(flags, letter) return flags:find(letter, 1, true) end

local function publish(flags, class, event, key, db)
  if not has(flags, class) then return end
  if has(flags, "K") and #key < MAX_CHANNEL then
    local channel = "__keyspace@" .. db .. "__:" .. key
    if #channel <= MAX_CHANNEL then emit(channel, event) end
  end
  if has(flags, "E") and #key <= names.MAX then emit("__keyevent@" .. db .. "__:" .. event, key) end
end

local function set_alarm(at)
  local old = alarm:get()
  if old and old.at <= at then return end
  if old then timer.cancel(old.id) end
  alarm:set { id = timer.at(at, "report_expired"), at = at }
end

-- settle deletes a row of `due`, and reports its key if that has expired.
local function settle(flags, name, row)
  due:delete(name)
  if row.at <= ctx.time() and row.since == since:get() then
    publish(flags, "x", "expired", row.key, names.database(name))
  end
end

-- follow copies the time of a key.
local function follow(flags, key)
  local name = names.of(key)
  local row, at = due:get(name), rows:expires(name)
  if row and row.at == at and row.since == since:get() then return end
  if row then settle(flags, name, row) end
  if at and #key <= names.MAX then
    due:set(name, { at = at, key = key, since = since:get() })
    set_alarm(at)
  end
end

-- event reports a change of a key of the selected database, and before it that the key is new.
-- The event is nil for a change that Redis does not report.
function notify.event(class, event, key, is_new)
  local flags = setting:get()
  if not flags then return end
  if has(flags, "x") then exempt(follow, flags, key) end
  if is_new then publish(flags, "n", "new", key, scope()) end
  if event then publish(flags, class, event, key, scope()) end
end

-- forget is called for a range of rows that are deleted without events.
function notify.forget(range) due:remove(range) end

function notify.report_expired()
  alarm:delete()
  for _, row in ipairs(due:range { by = "at", to = ctx.time(), limit = MAX_REPORTED }) do
    settle(setting:get() or "", row[1], row[2])
  end
  local _, soonest = due:at(1, { by = "at" })
  if soonest then exempt(set_alarm, soonest.at) end
end

-- set is CONFIG SET notify-keyspace-events.
function notify.set(letters)
  if letters:find("[^A" .. ORDER .. "]") then
    fail("err", "CONFIG SET failed (possibly related to argument 'notify-keyspace-events') - "
      .. "Invalid event class character. Use 'A" .. ORDER .. "'.")
  end
  letters = has(letters, "A") and letters .. ALL or letters
  local flags = ORDER:gsub(".", function(letter) return has(letters, letter) and letter or "" end)
  if not has(setting:get() or "", "x") then since:set(ctx.index()) end
  if flags == "" then setting:delete() else setting:set(flags) end
  return { ok = "OK" }
end

-- get is CONFIG GET notify-keyspace-events.
function notify.get()
  local flags = setting:get() or ""
  return flags:sub(1, #ALL) == ALL and "A" .. flags:sub(#ALL + 1) or flags
end

return notify
