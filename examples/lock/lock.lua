-- lock: named locks with a time to live. A lock is a row that expires by the clock of the log, but
-- not while the cluster has no leader. The fence of a lock grows with each owner, also across a
-- restore. Pass it to the protected resource, so that the resource can refuse a late owner.

---@class Lock
---@field owner string
---@field fence integer

---@type tidelock.Map<Lock>
local locks = state.map("locks", { leases = true }) -- by name
local fences = state.value("fences", 0)

return {
  name = "lock",
  version = 1,

  commands = {
    acquire = function(name, owner, ttl_ms)
      if type(owner) ~= "string" then fail("bad_arguments", "an owner is a string") end
      local lock = locks:get(name)
      if lock and lock.owner ~= owner then fail("held", "held by " .. lock.owner) end
      if not lock then
        lock = { owner = owner, fence = fences:next_token() }
        locks:set(name, lock)
      end
      locks:expire(name, ctx.time() + ttl_ms)
      return lock.fence
    end,

    release = function(name, owner)
      local lock = locks:get(name)
      if not lock or lock.owner ~= owner then fail("not_held", "not held by " .. owner) end
      locks:delete(name)
    end,
  },

  queries = {
    owner = function(name)
      local lock = locks:get(name)
      return lock and lock.owner
    end,
  },

  invariant = function()
    local seen = {}
    for name, lock in locks:pairs() do
      assert(lock.owner and lock.fence <= fences:get() and not seen[lock.fence], name)
      seen[lock.fence] = true
    end
  end,
}
