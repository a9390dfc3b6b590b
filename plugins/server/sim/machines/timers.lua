-- timers: timers that fail in every way while the machine is broken, and a schedule. The script
-- reports by events what it does; model_timers.go follows them. Each slot has at most one timer.

local version, scheduled = 1, false

local slots, tokens = state.map("slots"), state.map("tokens")
local broken = state.value("broken", false)
local minutes = scheduled and ({ 1, 1, 2, 0 })[(version - 1) % 4 + 1] or 0

local commands, internal = {}, {}

local function set(slot, ms, command, how, left)
  local token = tokens:add("last", 1)
  local id = timer.at(ctx.time() + ms, command, token, slot, how, left)
  slots:set(slot, id)
  emit("set", { timer = id, token = token, chains = how == "series" and left > 0 })
end

function commands.cancel(slot, mark)
  local id = slots:get(slot)
  if id then emit("cancel", { timer = id, had = timer.cancel(id) }) end
end

function commands.set(slot, ms, command, how, mark)
  commands.cancel(slot)
  set(slot, ms, internal[command] and command or "ring", how, 3)
end

function commands.undone(slot, mark)
  commands.cancel(slot)
  fail("undone", "the timer must stay")
end

function commands.mend(is_mended, mark) broken:set(not is_mended) end

function internal.ring(token, slot, how, left)
  if how == "series" and left > 0 then set(slot, 300, "ring", how, left - 1) end
  if broken:get() then
    if how == "crash" then error("broken") end
    while how == "spin" do end
    fail("refused", "broken")
  end
  emit("ran", { token = token })
end

if version % 2 == 1 then internal.odd = internal.ring end

function internal.tick(due)
  if broken:get() then error("broken") end
  emit("ran", { token = due })
end

return {
  name = "timers", version = version, limits = { steps = 5000 },
  commands = commands, internal = internal,
  queries = { minutes = function() return minutes end },
  schedules = minutes > 0 and { tick = { "*/" .. minutes .. " * * * *" } } or nil,
}
