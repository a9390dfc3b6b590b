-- tarantool tarantool.lua LISTEN [LEADER]: an instance with the functions of tidelock.lua.
--
-- Each instance syncs every write. The leader does not wait for its replicas: with is_sync,
-- Debian's Tarantool 2.6.0 keeps waiting for a quorum that has answered.

local listen, leader, password = arg[1], arg[2], assert(os.getenv("SHOP_PASSWORD"))

box.cfg {
  listen = listen,
  replication = leader and { "shop:" .. password .. "@" .. leader },
  read_only = leader ~= nil,
  wal_mode = "fsync",
  memtx_memory = 2 * 2 ^ 30,
  net_msg_max = 4096,
  readahead = 2 ^ 20,
  log_level = 2,
}

local function balance(key)
  local row = box.space.balances:get(key)
  return row and row[2] or 1000000
end

function transfer(from, to, amount)
  box.begin()
  local have = balance(from)
  if have < amount then
    box.rollback()
    error("no_funds")
  end
  box.space.balances:replace { from, have - amount }
  box.space.balances:replace { to, balance(to) + amount }
  box.commit()
  return "OK"
end

local next_id = 0

function place(customer, item, count)
  box.begin()
  box.space.balances:replace { customer, balance(customer) - count }
  next_id = next_id + 1
  local id = next_id
  box.space.orders:insert { id, customer, id, "open", item, count }
  box.commit()
  return id
end

function newest(customer)
  return box.space.orders.index.customer:select(customer, { iterator = "REQ", limit = 20 })
end

-- replicas returns the number of replicas that have every write.
function replicas()
  local n = 0
  for _, r in pairs(box.info.replication) do
    local clock = r.downstream and r.downstream.vclock
    if clock and clock[box.info.id] == box.info.lsn then n = n + 1 end
  end
  return n
end

if not leader then
  box.schema.space.create("balances"):create_index("key", { type = "hash", parts = { 1, "string" } })
  local orders = box.schema.space.create("orders")
  orders:create_index("key", { parts = { 1, "unsigned" } })
  orders:create_index("customer", { unique = false, parts = { { 2, "string" }, { 3, "unsigned" } } })
  orders:create_index("state", { unique = false, parts = { 4, "string" } })
  box.schema.user.create("shop", { password = password })
  box.schema.user.grant("shop", "super")
end
