-- kv: a map from keys to values, with times to live, revisions, transactions and locks. It is the
-- machine that runs when no other is named. The revision of a key is the index of the entry of the
-- log that wrote it last, and 0 if there is no such key. A key may also be an integer.

-- The types tell command lines how to read a word. The functions accept more, and check it themselves.
-- tidelock: unchecked arguments

local kv = state.map("kv", { expires = true, keep_expiry = false, changes = true })
local since = state.value("since", 0)                -- the revision of keys from version 1
local locks = state.map("locks", { leases = true })  -- from name to {owner, token}
local tokens = state.value("tokens", 0)              -- the last one given out

-- Values keep null in their objects. In the tables around the values, which put_all and txn take, a
-- field that is null is missing.
local with_nulls = json.with_nulls

local CONDITION = { key = true, revision = true, value = true, lock = true, token = true }
local WRITE = { op = true, key = true, value = true, ttl_ms = true }
local MAX_TTL, MAX_PAGE, PAGE_BYTES, MAX_DELETED = 2^42, 10000, 512 * 1024, 5000

local function need(ok, message)
  if not ok then fail("bad_arguments", message) end
end

-- number returns a number, also for decimal text, or nil. Command lines and URLs send text.
local function number(x)
  if type(x) == "number" then return x end
  local n = type(x) == "string" and x:find("^%-?%d[%d.eE+-]*$") and tonumber(x)
  return n and math.abs(n) < 2^53 and n or nil
end

local function integer(x, name, least, most)
  local n = number(x)
  if n and n % 1 == 0 and n >= least and n <= most then return n end
  need(false, name .. " must be an integer from " .. least .. " to " .. most)
end

-- same_empties compares the empty tables in two that msgpack.pack writes alike. That writes the
-- byte 144 for both [] and {}.
local function same_empties(a, b)
  if next(a) == nil then return json.encode(a) == json.encode(b) end
  for key, value in pairs(a) do
    if type(value) == "table" and not same_empties(value, b[key]) then return false end
  end
  return true
end

-- same is ==, except that tables are compared by their contents, and that a number also equals
-- text that is this number.
local function same(a, b)
  if type(a) == "table" and type(b) == "table" then
    local packed = msgpack.pack(a)
    return packed == msgpack.pack(b) and (not packed:find("\144", 1, true) or same_empties(a, b))
  end
  return a == b or type(a) ~= type(b) and (number(a) or a) == (number(b) or b)
end

-- expect_value fails unless a key has a value.
local function expect_value(key, want, names_key)
  if same(kv:get(key), want) then return end
  fail("conflict", (names_key and "the value of " .. key or "the value") .. " has changed")
end

local function deadline(ttl_ms) return ctx.time() + integer(ttl_ms, "ttl_ms", 1, MAX_TTL) end

-- left returns the milliseconds until a row expires, or nil.
local function left(map, key)
  local at = map:expires(key)
  return at and math.max(1, at - ctx.now())
end

local function revision(key)
  local index = kv:changed(key)
  return index == 0 and since:get() or index or 0
end

local function expect(key, want)
  local got = revision(key)
  if got ~= integer(want, "a revision", 0, 2^53) then
    fail("conflict", "the revision of " .. key .. " is " .. got .. ", not " .. want)
  end
end

local function write(key, value, ttl_ms)
  need(value ~= nil, "put needs a key and a value; use del to delete")
  kv:set(key, value)
  if ttl_ms ~= nil then kv:expire(key, deadline(ttl_ms)) end
end

-- update changes a value, and keeps its time to live.
local function update(key, value)
  local at = kv:expires(key)
  kv:set(key, value)
  if at then kv:expire(key, at) end
end

local function del(key)
  local had = kv:has(key)
  kv:delete(key)
  return had
end

local function entry(key)
  local value = kv:get(key)
  if value == nil then return nil end
  return { key = key, value = value, revision = revision(key), ttl_ms = left(kv, key) }
end

-- within returns up to n keys with a prefix, beginning at the key from. All keys have the prefix "".
local function within(prefix, from, n)
  need(type(prefix) == "string", "prefix must be a string")
  if prefix == "" then return kv:keys(from, nil, n) end
  -- The keys end before the prefix with its last byte below 255 raised by one.
  local last = #prefix
  while prefix:byte(last) == 255 do last = last - 1 end
  local to = last > 0 and prefix:sub(1, last - 1) .. string.char(prefix:byte(last) + 1) or nil
  return kv:keys(type(from) == "string" and from > prefix and from or prefix, to, n)
end

-- A cursor is a key as text, which is all that a URL can carry. An integer gets a ~ in front, and
-- so does text that begins with one.
local function cursor(key)
  if type(key) == "number" then return string.format("~%d", key) end
  return key:sub(1, 1) == "~" and "~" .. key or key
end

local function key_at(from)
  if type(from) ~= "string" then return from end
  return from:match("^~(~.*)") or from:find("^~%-?%d+$") and tonumber(from:sub(2)) or from
end

-- page returns read(key) for as many keys as fit, and the cursor of the next page.
local function page(prefix, from, limit, read)
  limit = integer(limit or 1000, "limit", 1, MAX_PAGE)
  local items, bytes = {}, 0
  for i, key in ipairs(within(prefix or "", key_at(from), limit + 1)) do
    if i > limit or bytes > PAGE_BYTES then return items, cursor(key) end
    local item = read(key)
    bytes = bytes + #msgpack.pack(item)
    if i > 1 and bytes > PAGE_BYTES then return items, cursor(key) end
    items[i] = item
  end
  return items
end

-- each returns ipairs of a list of tables. A field that is misspelled must not be passed over.
local function each(list, name, fields)
  need(type(list) == "table", name .. " must be a list")
  local n = 0
  for _ in pairs(list) do
    n = n + 1
    local item = list[n] -- nil at a gap, where ipairs would stop
    need(type(item) == "table", name .. " must be a list of tables")
    for field in pairs(item) do need(fields[field], name .. " have no field " .. field) end
  end
  return ipairs(list)
end

local function check(c)
  if c.lock ~= nil or c.token ~= nil then
    need(c.lock ~= nil, "a condition with a token needs a lock")
    local lock, token = locks:get(c.lock), integer(c.token, "token", 1, 2^53)
    if not lock or lock.token ~= token then
      fail("conflict", "the lock " .. c.lock .. " is not held with the token " .. token)
    end
    if c.key == nil and c.revision == nil and c.value == nil then return end
  end
  need(c.key ~= nil and (c.revision ~= nil or c.value ~= nil),
    "a condition needs a key with a revision or a value, or a lock with a token")
  if c.revision ~= nil then expect(c.key, c.revision) end
  if c.value ~= nil then expect_value(c.key, c.value, true) end
end

local function held(name, owner)
  local lock = locks:get(name)
  if lock and lock.owner == owner then return lock end
  fail("not_held", name .. " is not held by " .. tostring(owner))
end

return {
  name = "kv",
  version = 5,
  limits = { steps = 5000000, bytes = 128 * 1024 * 1024 }, -- a write costs twice that of version 1

  migrations = {
    { name = "start", since = 1 },
    { name = "revisions", since = 2, rollback = false, discards = { "since" },
      migrate = function() if kv:len() > 0 then since:set(ctx.index()) end end },
  },

  commands = {
    --- Sets a key, which then has no time to live.
    ---@param key string
    ---@param value any
    ---@return "OK"
    put = with_nulls(function(key, value)
      if value == nil then fail("bad_arguments", "put needs a key and a value; use del to delete") end
      kv:set(key, value)
      return "OK"
    end),

    --- Puts everything that a table has from keys to values, together.
    ---@param items table
    ---@return "OK"
    put_all = with_nulls(function(items)
      if items == nil then fail("bad_arguments", "put_all needs a table from keys to values") end
      kv:set_all(items)
      return "OK"
    end, { depth = 2 }),

    --- Puts a key that expires, or only if it has a revision. Otherwise it fails with conflict.
    ---@param key string
    ---@param value any
    ---@param ttl_ms? integer the time to live, in milliseconds
    ---@param if_revision? integer 0: only if there is no such key
    ---@return integer # the new revision
    put_with = with_nulls(function(key, value, ttl_ms, if_revision)
      if if_revision ~= nil then expect(key, if_revision) end
      write(key, value, ttl_ms)
      return ctx.index()
    end),

    --- Puts a key that expires at a time, as an export has it. A time in the past deletes the key.
    ---@param key string
    ---@param value any
    ---@param expires integer in milliseconds since 1970
    ---@return "OK"
    put_until = with_nulls(function(key, value, expires)
      write(key, value)
      kv:expire(key, integer(expires, "expires", 0, 2^53))
      return "OK"
    end),

    --- Puts a key unless it exists, to import the rows of an earlier state without losing a write.
    ---@param key string
    ---@param value any
    ---@param expires? integer in milliseconds since 1970
    ---@return boolean # whether the key was missing
    put_missing = with_nulls(function(key, value, expires)
      if kv:has(key) then return false end
      write(key, value)
      if expires ~= nil then kv:expire(key, integer(expires, "expires", 0, 2^53)) end
      return true
    end),

    --- Gives a key a new time to live, or none.
    ---@param key string
    ---@param ttl_ms? integer
    ---@return boolean # whether there is such a key
    set_ttl = function(key, ttl_ms)
      if ttl_ms == nil then return kv:expire(key, nil) end
      return kv:expire(key, deadline(ttl_ms))
    end,

    --- Deletes a key.
    ---@param key string
    ---@return boolean # whether there was something to delete
    del = function(key) return del(key) end,

    --- Deletes a key if it has a revision. Otherwise it fails with conflict.
    ---@param key string
    ---@param if_revision integer
    ---@return boolean # whether there was something to delete
    del_if = function(key, if_revision)
      expect(key, if_revision)
      return del(key)
    end,

    --- Deletes up to 5000 keys that begin with a prefix. Call it again while there are more.
    ---@param prefix string
    ---@return { deleted: integer, more: boolean }
    del_prefix = function(prefix)
      local keys = within(prefix, nil, MAX_DELETED + 1)
      local n = math.min(#keys, MAX_DELETED)
      for i = 1, n do kv:delete(keys[i]) end
      return { deleted = n, more = #keys > n }
    end,

    --- Writes new if the value is old; nil stands for no value, on either side.
    ---@param key string
    ---@param old? any
    ---@param new? any
    ---@return "OK"
    cas = with_nulls(function(key, old, new)
      expect_value(key, old)
      if new == nil then kv:delete(key) else update(key, new) end
      return "OK"
    end),

    --- Adds to a number, from zero. Text that is a number stays text.
    ---@param key string
    ---@param by? number
    ---@return number # the sum
    incr = function(key, by)
      by = by or 1
      local value = kv:get(key) or 0
      local n = number(value) or fail("not_a_number", "the value is a " .. type(value))
      local sum = n + by
      -- From 2^53 on a number no longer changes when one is added.
      if not (sum > -2^53 and sum < 2^53) or sum == n and tonumber(by) ~= 0 then
        fail("out_of_range", n .. " + " .. by .. " cannot be kept exactly; integers end at 2^53")
      end
      update(key, type(value) == "string" and tostring(sum) or sum)
      return sum
    end,

    --- Makes all writes if all conditions hold. Otherwise it fails with conflict.
    ---@param conditions? { key?: string, revision?: integer, value?: any, lock?: string, token?: integer }[]
    ---@param writes { op: "put"|"del", key: string, value?: any, ttl_ms?: integer }[]
    ---@return integer # the revision of the keys that were put
    txn = with_nulls(function(conditions, writes)
      if conditions == nil then conditions = {} end
      for _, c in each(conditions, "conditions", CONDITION) do check(c) end
      for _, w in each(writes, "writes", WRITE) do
        need(w.key ~= nil and (w.op == "put" or w.op == "del"), "a write needs a key, and op put or del")
        if w.op == "put" then write(w.key, w.value, w.ttl_ms) else kv:delete(w.key) end
      end
      return ctx.index()
    end, { depth = 3 }),

    --- Takes a lock for a time, or fails with held. Its owner may repeat the call.
    ---@param name string
    ---@param owner string what no other client calls itself
    ---@param ttl_ms integer
    ---@return integer # the fencing token, which is higher for each new owner, also after a restore
    lock = function(name, owner, ttl_ms)
      need(type(owner) == "string" and owner ~= "", "owner must be a string that is not empty")
      local lock = locks:get(name)
      if lock and lock.owner ~= owner then fail("held", name .. " is held by " .. lock.owner) end
      if not lock then
        lock = { owner = owner, token = tokens:next_token() }
        locks:set(name, lock)
      end
      locks:expire(name, deadline(ttl_ms))
      return lock.token
    end,

    --- Keeps a lock for a time from now on, or fails with not_held.
    ---@param name string
    ---@param owner string
    ---@param ttl_ms integer
    ---@return integer # the fencing token
    renew = function(name, owner, ttl_ms)
      local lock = held(name, owner)
      locks:expire(name, deadline(ttl_ms))
      return lock.token
    end,

    --- Releases a lock, or fails with not_held.
    ---@param name string
    ---@param owner string
    ---@return "OK"
    unlock = function(name, owner)
      held(name, owner)
      locks:delete(name)
      return "OK"
    end,
  },

  queries = {
    --- Returns the value of a key, or nil.
    ---@param key string
    get = with_nulls(function(key) return kv:get(key) end),

    --- Reports whether there is such a key.
    ---@param key string
    ---@return boolean
    has = function(key) return kv:has(key) end,

    --- Returns the number of keys.
    ---@return integer
    len = function() return kv:len() end,

    --- Returns a key with its value, its revision and what is left of its time to live, or nil.
    ---@param key string
    ---@return { key: string|integer, value: any, revision: integer, ttl_ms?: integer }?
    entry = with_nulls(function(key) return entry(key) end),

    --- Returns a page of the entries whose keys begin with a prefix.
    ---@param prefix? string
    ---@param from? string next of the page before
    ---@param limit? integer at most 10000 (default 1000)
    ---@return { entries: { key: string|integer, value: any, revision: integer, ttl_ms?: integer }[], next?: string }
    list = with_nulls(function(prefix, from, limit)
      local entries, next = page(prefix, from, limit, entry)
      return { entries = entries, next = next }
    end),

    --- Returns a page of the keys that begin with a prefix.
    ---@param prefix? string
    ---@param from? string next of the page before
    ---@param limit? integer at most 10000 (default 1000)
    ---@return { keys: (string|integer)[], next?: string }
    list_keys = function(prefix, from, limit)
      local keys, next = page(prefix, from, limit, function(key) return key end)
      return { keys = keys, next = next }
    end,

    --- Returns the keys from lo to before hi, in one answer.
    keys = function(lo, hi, limit) return kv:keys(lo, hi, limit) end,

    --- Returns {key, value} for the keys from lo to before hi, in one answer.
    range = with_nulls(function(lo, hi, limit) return kv:range(lo, hi, limit) end),

    --- Returns who holds a lock, or nil.
    ---@param name string
    ---@return { owner: string, token: integer, ttl_ms: integer }?
    holder = function(name)
      local lock = locks:get(name)
      if lock then lock.ttl_ms = left(locks, name) end
      return lock
    end,
  },
}
