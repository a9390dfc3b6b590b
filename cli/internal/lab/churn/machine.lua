-- churn: the machine for the clients of package churn. Each client numbers its writes from 1 on, and
-- waits for each. The machine records missing numbers, and those that are late or repeated.

local newest = state.map("newest") -- client -> its highest number
local gaps = state.map("gaps")     -- number:client -> the first missing number before it
local late = state.map("late")     -- number:client -> how often it was applied after a higher one
local kept = state.map("kept")     -- the written values, which make snapshots large

return {
  name = "churn",
  version = 1,
  commands = {
    write = function(client, number, key, value)
      local before = newest:get(client) or 0
      local name = number .. ":" .. client
      if number <= before then
        late:set(name, (late:get(name) or 0) + 1)
      else
        if number > before + 1 then gaps:set(name, before + 1) end
        newest:set(client, number)
      end
      kept:set(key, value)
    end,
    put = function(key, value) kept:set(key, value) end,
  },
  queries = {
    get = function(key) return kept:get(key) end,
    last = function(client) return newest:get(client) or 0 end,
    newest = function(limit) return newest:range(nil, nil, limit) end,
    gaps = function(limit) return gaps:range(nil, nil, limit) end,
    late = function(limit) return late:range(nil, nil, limit) end,
  },
}
