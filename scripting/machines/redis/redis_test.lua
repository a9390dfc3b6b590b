-- Tests of redis.lua: tidelock test scripting/machines/redis. Those of each type are in tests/.

local tests = {}
for _, file in ipairs {
  require "tests/bits", require "tests/forms", require "tests/notify",
  require "tests/strings", require "tests/keys", require "tests/hashes", require "tests/lists",
  require "tests/sets", require "tests/zsets", require "tests/scripts",
  require "tests/streams", require "tests/blocking", require "tests/scans",
} do
  for name, test in pairs(file) do tests[name] = test end
end

-- In these, K is a key, V a value and N a small number.
local FORMS = {
  "set K V", "incr K", "del K", "rename K K", "copy K K replace", "pexpire K 500", "hset K V V",
  "hdel K V", "rpush K V V", "lpop K N", "lrem K N V", "ltrim K N N", "linsert K before V V",
  "rpoplpush K K", "sadd K V", "spop K", "smove K K V", "sinterstore K K K", "zadd K N V",
  "zadd K xx N V", "zpopmin K", "zremrangebyscore K N N", "zdiffstore K 2 K K",
  "xadd K maxlen 2 * V V", "xgroup create K V 0 mkstream", "xreadgroup group V V streams K >",
  "xautoclaim K V V N 0", "xgroup destroy K V",
  "move K N", "swapdb N N", "lpush K V V V V V V V V V", "bitop or K K K", "set_keyspace_events KEA",
}
local WORDS = { K = { "a", "b", "c", "d" }, V = { "x", "y", "1" }, N = { "-1", "0", "1", "2" } }

local BLOCKING = {
  { "blpop", "a", "b", "0" }, { "bzpopmin", "c", "0" }, { "blmove", "b", "d", "left", "right", "0" },
  { "xread", "block", "0", "streams", "a", "d", "$", "$" },
  { "xreadgroup", "group", "x", "y", "block", "0", "streams", "c", ">" },
}

-- blocked_call returns a call as the API makes it for blocked clients.
local function blocked_call(random)
  local command, request = random(BLOCKING), { holder = random { "h1", "h2" } }
  local field = random { "args", "args", "claim", "stop", "leave", "serve" }
  if field == "serve" then return { "serve_blocked" } end
  request.number = random(6)
  request[field] = field == "args" and { unpack(command, 2) } or { request.number }
  return { command[1], request }
end

return {
  tests = tests,
  workload = function(random)
    local call = {}
    if random(5) == 1 then return blocked_call(random) end
    for word in random(FORMS):gmatch("%S+") do
      call[#call + 1] = WORDS[word] and random(WORDS[word]) or word
    end
    return call
  end,
}
