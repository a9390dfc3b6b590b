-- ledger: the machine for the clients of package rules. Each write becomes a record that names the
-- write before it, so a client can tell from any two records whether it has missed one.

local version = 1
local head = state.value("head", { number = 0, id = "", index = 0, record = "" })
local ledger = state.map("ledger")
local recent = state.map("recent") -- the last records by number, so that streams follow a range

-- show describes a value with its type.
local function show(v)
  if type(v) ~= "table" then return type(v) .. ":" .. tostring(v) end
  local parts = {}
  for k, element in pairs(v) do parts[#parts + 1] = tostring(k) .. "=" .. show(element) end
  table.sort(parts)
  return "{" .. table.concat(parts, " ") .. "}"
end

local function write(id, meaning)
  local last = head:get()
  local number = last.number + 1
  local record = string.format("%d|%s|%d|%s|%d|%d|%s", number, id, ctx.index(), last.id, last.index,
    ctx.time(), meaning)
  head:set({ number = number, id = id, index = ctx.index(), record = record })
  ledger:set("w" .. number, record)
  recent:set(number, record)
  recent:delete(number - 4)
  emit("written", record)
  return record
end

return {
  name = "ledger",
  version = version,

  commands = {
    write = function(id, note) return write(id, show(note)) end,
    -- Even versions have these parameters in reverse order.
    pay = function(id, from, to) return write(id, from .. " pays " .. to) end,
  },

  queries = {
    head = function() return select(2, recent:last()) or "" end,
    quote = function(id, from, to) return from .. " pays " .. to end,
    -- Version N has the parameters v1 to vN.
    knows = function(v1) return "yes" end,
    page = function(first, count)
      local records = {}
      for number = first, math.min(first + count - 1, head:get().number) do
        records[#records + 1] = ledger:get("w" .. number)
      end
      return table.concat(records, "\n")
    end,
  },
}
