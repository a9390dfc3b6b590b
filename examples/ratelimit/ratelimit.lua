-- ratelimit: a token bucket for each key, shared by all servers of a service.

---@class Bucket
---@field full_at tidelock.Time
---@field taken_at tidelock.Time

-- A bucket is stored as the time at which it is full again. Its row expires then, so idle keys
-- take no memory.
---@type tidelock.Map<Bucket>
local buckets = state.map("buckets", { expires = true }) -- by key

local burst, refill_ms = 10, 60000 -- ten tokens at once, and one more each minute

return {
  name = "ratelimit",
  version = 1,

  commands = {
    --- Takes tokens if there are enough, and otherwise says how long to wait for them.
    ---@param key string who is limited, such as a user or an address
    ---@param tokens? integer
    ---@return { allowed: boolean, left?: integer, retry_ms?: integer }
    take = function(key, tokens)
      tokens = tokens or 1
      if tokens < 1 or tokens > burst then fail("bad_tokens", "take 1 to " .. burst .. " tokens") end
      local now, bucket = ctx.time(), buckets:get(key)
      local full_at = (bucket and bucket.full_at or now) + tokens * refill_ms
      local spare_ms = now + burst * refill_ms - full_at
      if spare_ms < 0 then return { allowed = false, retry_ms = -spare_ms } end
      buckets:set(key, { full_at = full_at, taken_at = now })
      buckets:expire(key, full_at)
      return { allowed = true, left = math.floor(spare_ms / refill_ms) }
    end,
  },

  queries = {
    --- Returns the number of buckets that are not full.
    ---@return integer
    active = function() return buckets:len() end,
  },

  invariant = function()
    for key, bucket in buckets:pairs() do
      assert(bucket.full_at - bucket.taken_at <= burst * refill_ms, key .. " has taken too much")
      assert(buckets:expires(key) == bucket.full_at, key .. " does not expire when it is full")
    end
  end,
}
