-- rota: schedules of every minute, which count their runs and fail on request. Version 1 has none.
-- The schedule even exists only in even versions.
local version = 1

local runs, pushes = state.map("runs"), state.map("pushes")
local mode = state.value("mode", "run")

local internal, schedules = {}, {}
for _, name in ipairs { "all", "once", "even" } do
  internal[name] = function(due)
    if mode:get() == "crash" then error("broken") end
    if mode:get() == "fail" then fail("refused") end
    runs:add(name .. " " .. string.format("%d", due), 1)
  end
  if version > 1 and (name ~= "even" or version % 2 == 0) then
    schedules[name] = { "* * * * *", catch_up = name ~= "once" }
  end
end

-- Each version notes when it has taken over, once the command open has run.
local migrations = {}
for v = 2, version do
  migrations[v - 1] = { name = "v" .. v, rollback = false, migrate = function()
    if runs:has("none") then pushes:set(v, ctx.time()) end
  end }
end

return {
  name = "rota", version = version, internal = internal, schedules = schedules,
  migrations = migrations,
  commands = { mode = function(m) mode:set(m) end, open = function() runs:set("none", 0) end },
  queries = { account = function()
    local account = { runs = { none = 0 }, pushes = {} }
    for key, n in runs:pairs() do account.runs[key] = n end
    for _, ms in pushes:pairs() do account.pushes[#account.pushes + 1] = ms end
    return account
  end },
}
