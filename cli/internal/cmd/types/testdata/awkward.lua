-- Comments end with */ or """ or a backslash \
-- and have "quotes", \N{DASH}, \u and ünïcode.
local commands, queries = {}, {}

--- type: ignore */ """"
---@alias Json nil|boolean|number|string|Json[]|table<string, Json>

---@alias Level
---| "low" # the default
---| '"high"'
---| 'a "quoted" */ \n'
---| 3
---| -1

---@alias Link Tree
---@alias Nothing nil
---@alias Tag string

---@class (exact) Tree
---@field value integer type: ignore */
---@field children Link[]
---@field parent? Link

---@class shop.Map
---@field from string
---@field class? Tree
---@field ["content-type"] string
---@field ["@id"]? { at: Level, int: integer, next?: shop.Map }
---@field __secret integer
---@field public str string
---@field private boolean

---@class ShopMap
---@field [string] integer

---@class Promise: shop.Map, Tree
---@field Tree Tree

---@class List: string[]
---@class None

---@class AwkwardClient
---@field ok true
---@field tags table<Tag, Level>

---@alias optional { ok: false, why: string }|{ ok: false, code: integer }|AwkwardClient

--- Ends with a quote: "
---@param key string the "key" */
---@param self integer
---@param from? string
---@param wait boolean
---@param idempotency_key? string
---@param result? table
---@return any[] # """ \
function commands.put(key, self, from, wait, idempotency_key, result)
  return { key, self, from or "", wait, idempotency_key or "", result or "" }
end

---@param timeout string
---@return string
function commands.expire(timeout) return timeout end

---@param userId integer
---@param user_id string
---@return string
function commands.get_user(userId, user_id) return "snake " .. userId .. user_id end

---@return string
function commands.getUser() return "camel" end

---@param int integer
---@param str? string[]
---@param tidelock? Nothing
---@param None? None
---@return integer
function commands.int(int, str, tidelock, None) return int end

---@param new Json
---@param this? Level
---@return Json
function commands.class(new, this) return new end

---@param first string
---@param args? integer
---@return any[]
function commands.import(first, args, ...) return { first, args, ... } end

---@return nil
function commands.constructor(_, _) end

---@param tree Tree
---@param map? shop.Map
---@param counts? ShopMap
---@param promise? Promise
---@param list? List
---@return optional
function commands.client(tree, map, counts, promise, list) return { ok = true, tags = { a = 3 } } end

---@param by_id table<integer, string>
---@param by_level? table<"low"|"high", { n: number }[]>
---@param mixed? { [string|integer]: boolean }
---@param matrix? (integer|string)[][]
---@return table<integer, string>
function commands.async(by_id, by_level, mixed, matrix) return by_id end

for _, name in ipairs { "then", "toString", "__init__", "follow_put", "query_put", "HTTPGet", "_" } do
  commands[name] = function() return name end
end

---@param read string
---@param on_status? integer
---@param max_stale? integer
---@return { read: string, l?: integer }
function queries.put(read, on_status, max_stale) return { read = read } end

---@class Branch
---@field names table<integer, string>
---@field below? table<integer, Branch>

---@alias Tagged { kind: "map", of: table<integer, string> }|{ kind: "list", of: string[] }
---@alias Nested string|table<integer, Nested>|boolean[]

---@class Numbered
---@field list? table<integer, string>[]
---@field named? table<string, table<integer, table<integer, integer>>>
---@field branch? Branch
---@field tagged? Tagged[]
---@field either? (table<integer, string>|integer[])[]
---@field nested? Nested
---@field mixed? table<string|integer, boolean>
---@field pair? [integer, table<integer, string>]
---@field free? any

---@param value Numbered
---@return Numbered
function queries.numbered(value) return value end

---@param result? table<integer, string>
---@param converted? [string, integer]
---@return table<integer, string>?
function queries.maybe(result, converted) return result end

---@class Iterator
---@field at tidelock.Time
---@field tags table<integer, string>

---@class AsyncGenerator: Iterator

local visits = state.map("visits")

---@param id integer
function commands.visit(id) visits:set(id, { at = 5, tags = { "a" } }) end

---@param page integer the size of a page
---@param after? string
---@return tidelock.Page<integer, AsyncGenerator>
function queries.visits(page, after)
  local rows, cursor = visits:page { after = after, limit = page }
  return { rows = rows, cursor = cursor }
end

---@param after? string
---@return tidelock.Page<string, Iterator>
function queries.nothing(after) return { rows = {} } end

---@class Date
---@field at tidelock.Time
---@field later? Date[]

---@param at tidelock.Time
---@param date? Date
---@return { at: tidelock.Time, date?: Date, other: any }
function queries.dated(at, date, other) return { at = at, date = date, other = other } end

---@alias Stamp { k: "a", v: tidelock.Time }|{ k: "b", v: any }

---@param stamps table<integer, Stamp>
---@param pair [any, tidelock.Time|"never"]
function commands.stamp(stamps, pair, ...) return { stamps, pair, ... } end

---@param at tidelock.Time
---@param after? string
---@return { at: tidelock.Time, cursor?: string }
function queries.since(at, after) return { at = at, cursor = not after and "next" or nil } end

return { name = "awkward", version = 1, commands = commands, queries = queries }
