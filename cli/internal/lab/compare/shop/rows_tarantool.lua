-- tarantool rows_tarantool.lua ROWS: stores the rows of rows.lua, and prints by how many KiB the peak
-- of the resident memory has grown.

local rows = tonumber(arg[1])

box.cfg { memtx_memory = 2 ^ 30 + 256 * rows, wal_mode = "none", log_level = 2 }

local function peak()
  collectgarbage()
  local status = assert(io.open("/proc/self/status"))
  local kib = status:read("*a"):match("VmHWM:%s*(%d+)")
  status:close()
  return tonumber(kib)
end

local orders = box.schema.space.create("orders")
orders:create_index("key", { parts = { 1, "unsigned" } })
orders:create_index("customer", { unique = false, parts = { { 2, "string" }, { 4, "unsigned" } } })
orders:create_index("ref", { parts = { 3, "string" } })

local empty = peak()
for id = 1, rows do
  orders:insert { id, "c" .. id % 5000, "ref-" .. id, 1700000000000 + id, id % 9999, "paid" }
end
assert(orders.index.ref:len() == rows)
print("grown: " .. peak() - empty)
os.exit()
