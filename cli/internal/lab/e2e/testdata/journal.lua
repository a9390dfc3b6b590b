-- The machine of sdk_order_test.go and sdk_users_test.go. It records in which order it applies the
-- commands of each writer.
local lengths, numbers = state.map("lengths"), state.map("numbers")
local commands, queries = {}, {}

-- Returns the place of the number in the writer's journal.
function commands.append(writer, number)
  local place = lengths:add(writer, 1)
  numbers:set(writer .. " " .. place, number)
  return place
end

-- Names a call and its caller, as the machine sees the caller.
local function signature(number)
  return ctx.user() .. "/" .. ((ctx.claims() or {}).tenant or "") .. " " .. number
end

-- Appends to one journal for all callers.
function commands.sign(number)
  local entry = { number = number, signature = signature(number) }
  return { signature = entry.signature, place = commands.append("signed", entry) }
end

function commands.object(number) fail("objection", signature(number)) end

function queries.greet(number) return { signature = signature(number) } end

function queries.doubt(number) fail("objection", signature(number)) end

function commands.refuse() fail("no", "as asked") end

function commands.take() return wait({ "never" }) end

function queries.length(writer) return lengths:get(writer) or 0 end

-- Returns up to 1,000 numbers that follow a place.
function queries.after(writer, place)
  local page = {}
  for i = 1, math.min(1000, queries.length(writer) - place) do
    page[i] = numbers:get(writer .. " " .. (place + i))
  end
  return page
end

return { name = "journal", version = 1, commands = commands, queries = queries }
