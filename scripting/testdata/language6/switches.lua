-- Each command depends on a difference between versions 6 and 7 of the language, and stores what it
-- sees. So a replay by other rules ends with another digest.
require "counter"
local seen = state.map("seen")
local owners = state.map("owners")
local owned = state.map("owned", { of = owners })

local cases = {}

function cases.holes()
  local t = { true, true, true, [7] = true }
  t[2] = nil
  return t
end
function cases.module() return require("counter").next() end
function cases.padded_number()
  local text, sum = (" "):rep(20000) .. "5", 0
  for _ = 1, 1000 do sum = sum + text end
  return sum
end
function cases.tiny_numbers()
  for _ = 1, 1000 do tonumber("1e-320") end
  return true
end
function cases.nested_builtins() -- 1900 calls of the script, and 150 of pcall by pcall
  local chain = {}
  for i = 1, 150 do chain[i] = pcall end
  local function deep(n) return n == 0 and 0 or 1 + deep(n - 1) end
  chain[151], chain[152] = deep, 1900
  return select(-1, pcall(unpack(chain)))
end
function cases.same_address()
  local text, n = ("a"):rep(64000), 0
  for _ = 1, 1000 do if text == text then n = n + 1 end end
  return n
end
function cases.format() return { ("%#08x"):format(255), tostring(tonumber("+0x10")) } end
function cases.integers() return { ctx.random(2 ^ 40), (pcall(select, 2 ^ 40)) } end
function cases.error_table() error({ message = "no such order" }) end
function cases.sum() seen:set("sum", 1e8) return seen:add("sum", 1e-9) end
function cases.null()
  seen:set("empty", json.null)
  return { seen:has("empty"), { field = json.null } }
end
function cases.fill()
  owners:set("board", true)
  local rows = owned:of("board")
  for i = 1, 1500 do rows:set(i, i) end
  return rows:len()
end
function cases.drop() owners:delete("board") return true end
function cases.long_string() return #("x"):rep(2 ^ 20 + 1) end
function cases.additions() return select(2, pcall(seen.range, seen, { after = 1 })) end

local commands = {}
for name, case in pairs(cases) do
  commands[name] = function()
    seen:set(name, case())
    return seen:get(name)
  end
end
return { name = "switches", version = 1, commands = commands, limits = { steps = 200000 } }
