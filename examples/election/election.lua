-- election: one leader among the instances of each service. When its lease ends, the candidate that
-- has waited longest takes over. Changes are emitted on the topic "leader".

---@class Service
---@field epoch integer
---@field queue string[] instances; the first one leads
---@field timer? string ends the lease of the leader

---@type tidelock.Map<Service>
local services = state.map("services") -- by name
local leases = state.map("leases", { leases = true }) -- of candidates; an outage ends none
local epochs = state.value("epochs")

local function lease_of(name, instance) return json.encode { name, instance } end

local function place_of(service, instance)
  for i, candidate in ipairs(service.queue) do
    if candidate == instance then return i end
  end
end

local function leader_of(service)
  return { leader = service.queue[1], epoch = service.epoch }
end

local function get(name) return services:get(name) or { epoch = 0, queue = {} } end

-- Drops the candidates whose lease has ended, applies a change, and announces a new leader.
local function update(name, change)
  local service = get(name)
  local before = service.queue[1]
  local has_lapsed = before and not leases:has(lease_of(name, before))
  for i = #service.queue, 1, -1 do
    if not leases:has(lease_of(name, service.queue[i])) then table.remove(service.queue, i) end
  end
  if change then change(service) end
  local first = service.queue[1]
  if first ~= before or has_lapsed then
    service.epoch = epochs:next_token()
    emit("leader", { service = name, leader = first, epoch = service.epoch })
  end
  if service.timer then timer.cancel(service.timer) end
  service.timer = first and timer.at(leases:expires(lease_of(name, first)), "expire", name)
  if service.epoch > 0 then services:set(name, service) end
  return leader_of(service)
end

return {
  name = "election",
  version = 1,

  commands = {
    --- Joins the election or renews the lease, and returns who leads.
    ---@param name string of the service
    ---@param instance string
    ---@param lease_ms? integer
    ---@return { leader: string, epoch: integer }
    campaign = function(name, instance, lease_ms)
      lease_ms = lease_ms or 10000
      if lease_ms < 1 then fail("bad_lease", "a lease lasts at least 1 ms") end
      return update(name, function(service)
        if not place_of(service, instance) then table.insert(service.queue, instance) end
        leases:set(lease_of(name, instance), true)
        leases:expire(lease_of(name, instance), ctx.time() + lease_ms)
      end)
    end,

    --- Leaves the election.
    ---@param name string
    ---@param instance string
    resign = function(name, instance)
      leases:delete(lease_of(name, instance))
      update(name)
    end,

    --- Ends the leases that are over. A timer calls it.
    ---@param name string
    expire = function(name) update(name) end,
  },

  queries = {
    --- Returns who leads. The epoch rises with each change, also across a restore.
    ---@param name string
    ---@return { leader?: string, epoch: integer }
    leader = function(name) return leader_of(get(name)) end,
  },

  invariant = function()
    for name, service in services:pairs() do
      assert(#service.queue == 0 or service.timer, name .. " has a leader for ever")
      for i, candidate in ipairs(service.queue) do
        assert(place_of(service, candidate) == i, candidate .. " waits twice")
      end
    end
  end,
}
