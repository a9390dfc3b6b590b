-- Each command depends on a difference between versions 7 and 8 of the language, and stores what it
-- sees. So a replay by other rules ends with another digest.
local seen = state.map("seen")

local cases = {}

function cases.additions() return { pcall(json.decode, "9007199254740993", { big = "string" }) } end
function cases.print() for _ = 1, 1000 do print("a") end return true end

local commands = {}
for name, case in pairs(cases) do
  commands[name] = function()
    seen:set(name, case())
    return seen:get(name)
  end
end
return { name = "switches", version = 1, commands = commands, limits = { steps = 200000 } }
