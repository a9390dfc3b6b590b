-- Each command depends on a difference between versions 7 and 8 of the language, and stores what it
-- sees. So a replay by other rules ends with another digest.
local seen = state.map("seen")

local cases = {}

function cases.additions() return { pcall(json.decode, "9007199254740993", { big = "string" }) } end
function cases.print() for _ = 1, 1000 do print("a") end return true end

-- The time is past for a node, and ahead for tidelock run.
function cases.held_timers() return timer.at(1e9, "crash") end
function cases.crash() error("version 8 holds this timer") end

local commands = {}
for name, case in pairs(cases) do
  commands[name] = function()
    seen:set(name, case())
    return seen:get(name)
  end
end
return { name = "switches", version = 1, commands = commands, limits = { steps = 200000 } }
