---@class Animal
---@field name string

---@class Dog: Animal
---@field breed string

---@class Counter
---@field n integer
local Counter = {}
Counter.step = 1

---@param animal Animal
local function describe(animal)
  print(animal.name, animal.breed)
  print(animal.age) -- want undeclared-field
end

---@param counter Counter
local function step(counter) return counter.step end

---@return Animal
local function decode(text) return json.decode(text) end

local commands = {}

---@param pet { name: string, toys: { kind: "ball"|"bone" }[] }
---@param mode "fast"|"slow"
function commands.add(pet, mode, text)
  print(pet.nmae) -- want undeclared-field
  print(pet.toys[1].kind == "stick") -- want undeclared-value
  print(mode == "quick") -- want undeclared-value
  describe { name = "x", breed = "y" }
  describe {} -- want missing-field
  print(decode(text).age) -- want undeclared-field
  ---@type Dog
  local dog = json.decode(text)
  print(dog.name, dog.age) -- want undeclared-field
  return step(Counter)
end

---@return { ok: boolean, left?: integer }
function commands.result(n)
  if n then return { left = 1 } end -- want missing-field
  return { ok = true, rest = 1 } -- want undeclared-field
end

return { name = "functions", version = 1, commands = commands }
