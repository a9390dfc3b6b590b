-- The subscribers of all nodes, for the result of PUBLISH in a script. Each stream of a server
-- announces its counts through the log, and they hold for a time.

local glob = require "glob"

-- From a key to the streams, and from each to {count, sequence, expires}. The key is "n" and a name,
-- or "p", the length of the literal start of a pattern as one byte, and the pattern.
local counts = state.uncounted(state.map("subscribers", { expires = true }))

local MAX_KEYS, MAX_STREAMS, MAX_START = 256 * 1024, 256, 32 -- further counts are not kept

local subscribers = {}

local function key_of(is_pattern, name)
  if not is_pattern then return "n" .. name end
  return "p" .. string.char(math.min(#name:match("^[^*?[\\]*"), MAX_START)) .. name
end

-- announced takes a flat list of is_pattern, name and count. A count of zero is kept too, to
-- outdate an announcement that arrives late.
function subscribers.announced(stream, sequence, expires, list)
  stream = tostring(stream)
  for i = 1, #list, 3 do
    local key, streams, n = key_of(list[i], list[i + 1]), {}, 0
    for other, c in pairs(counts:get(key) or {}) do
      if c[3] > ctx.time() then streams[other], n = c, n + 1 end
    end
    local known = streams[stream]
    if known and known[2] <= sequence or not known and n < MAX_STREAMS and counts:len() < MAX_KEYS then
      streams[stream] = { list[i + 2], sequence, expires }
      counts:set(key, streams)
      counts:expire(key, expires)
    end
  end
end

local function sum(streams)
  local n = 0
  for _, c in pairs(streams) do
    if c[3] > ctx.time() then n = n + c[1] end
  end
  return n
end

-- count returns the subscriptions that get a message of a channel. It reads only the patterns whose
-- literal start is that of the channel.
function subscribers.count(channel)
  local n, from = sum(counts:get("n" .. channel) or {}), "p"
  for _ = 0, MAX_START do
    local next_key = counts:keys(from, nil, 1)[1]
    if not next_key then break end
    local length = next_key:byte(2)
    local start = next_key:sub(1, 2) .. channel:sub(1, length)
    for key, streams in counts:pairs(start) do
      if key:sub(1, #start) ~= start or #channel < length then break end
      local more = sum(streams)
      if more > 0 and glob(key:sub(3))(channel) then n = n + more end
    end
    from = "p" .. string.char(length + 1)
  end
  return n
end

return subscribers
