---@meta
-- The functions of Tidelock for scripts and their tests. Editors read this file; it never runs.

-- # The script
--
-- A script returns a `Machine`. [The script](docs/reference/lua.md#the-script) explains its fields.

---@class tidelock.Machine
---@field name string letters, digits, _ and -
---@field version integer increases with each push
---@field commands? table<string,function> change the state, one at a time and atomically
---@field queries? table<string,function> read the state
---@field internal? table<string,function> commands that clients cannot call
---@field schedules? table<string,{[1]:string,zone?:string,catch_up?:boolean}> cron expressions, by the name of a function in internal
---@field routes? table<string,tidelock.Handler|tidelock.Route> answer HTTP requests, by a pattern like `GET /items/{id}`
---@field limits? {steps?:integer,bytes?:integer} what one call may use
---@field allow? fun(user:string?,command:string,...):any decides whether a command runs
---@field invariant? fun() raises an error if the state is wrong
---@field migrations? (tidelock.Migration|string)[] change the data once each, in order; a string is the id of a retired one

---@class tidelock.Migration
---@field name string letters, digits, _ and -
---@field convert? table<string,fun(row:any,key:tidelock.Key):any> returns the new form of a row of each named map
---@field revert? table<string,fun(row:any,key:tidelock.Key):any> reverses `convert`
---@field migrate? fun() runs after `convert`, like a command
---@field rollback? fun()|false reverses `migrate`; `false` makes the migration one-way
---@field discards? string[] what it may lose, such as `"carts"`, `"orders.fax"` or `"sessions@expires"`
---@field since? integer the first version of the script whose data has had it, for data from before language 13

-- # State
--
-- A script declares its [collections](docs/reference/lua.md#state) while it loads. `v` is from `state.value`, and
-- `random` from `state.random`.
--
-- ```lua
-- local users = state.map("users", { indexes = { email = { "email", unique = true } } })
-- local last = state.value("last", 0)
--
-- -- In a command:
-- last:set(last:get() + 1)
-- users:set(last:get(), { email = "ann@example.com" })
-- ```

---@alias tidelock.Key string|integer

--- It is the type of a collection's rows, unless a `---@type` names another.
---@alias tidelock.V any

--- It counts milliseconds since 1970, as `ctx.time()` does.
---@alias tidelock.Time integer

--- It holds both results of `page`, for keys of the type `K`.
---@alias tidelock.Page<K,V> { rows: [K,V][], cursor?: string }

---@class tidelock.MapOptions
---@field order? string a second order: "value", or a field name
---@field expires? boolean enables `expire`, `expires` and `expiring`
---@field leases? boolean like `expires`, but after a change of the leader, a row gets its period again
---@field keep_expiry? boolean if false, `set` and `set_all` clear the expiry time
---@field changes? boolean enables `changed`
---@field scan? boolean enables `scan`
---@field checked? boolean false accepts rows that lack the type in the map's `---@type`
---@field of? tidelock.Map the owner, each of whose rows has a map; enables `of`
---@field indexes? table<string,tidelock.Index> up to 8, by name

---@class tidelock.Index: string[]
---@field unique? boolean rows must differ in the 1 to 4 listed fields
---@field each? string the listed field that is a list; the row is indexed under each element

state = {}

--- Declares a replicated map. Load time only.
---@param name string
---@param options? tidelock.MapOptions
---@return tidelock.Map<any>
function state.map(name, options) end

--- Declares a replicated value that starts as `initial`. Load time only.
---@param name string
---@param initial? any
---@param options? {checked?:boolean}
---@return tidelock.Value<any>
function state.value(name, initial, options) end

--- Declares up to 16 scopes, numbered 0 to n-1, such as the databases of Redis. Returns a function
--- that gets or sets the scope of the current call. Load time only.
---@param n integer
---@return fun(scope?:integer):integer
function state.scopes(n) end

--- Leaves a map or value out of the machine's size, up to 64 MiB for all of them, and returns it.
--- Use it for data that the script bounds itself, such as a cache. Load time only.
---@param collection any
---@return any
function state.uncounted(collection) end

--- Calls `f` and returns its results. Its writes may exceed the machine's size limit, up to
--- twice the limit plus 64 MiB. Use it in a command that must write in order to free space.
---@param f function
---@param ... any
---@return any ...
function state.exempt(f, ...) end

--- Declares a source of random values that clients cannot compute. Load time only.
---@return tidelock.SecretRandom
function state.random() end

---@class tidelock.SecretRandom
local random = {}

--- Returns 128 random bits as 22 characters that are safe in a URL. Commands only.
---@return string
function random:token() end

--- Returns 1 to 1024 random bytes. Commands only.
---@param n integer
---@return string
function random:bytes(n) end

--- Returns an integer from `least` to `most`, each with the same probability. Commands only.
---@param least integer
---@param most integer
---@return integer
function random:integer(least, most) end

---@class tidelock.Value<tidelock.V>
local v = {}

--- Returns a copy of the value.
---@return tidelock.V
function v:get() end

--- Replaces the value. It fails for `nil`.
---@param value tidelock.V
function v:set(value) end

--- Deletes the value, so that `get` returns `nil`.
function v:delete() end

--- Stores and returns a fencing token: an integer above all that it has returned, also before a
--- restore. It has 16 digits, because it follows the time of the log. Commands only.
---@return integer
function v:next_token() end

-- # Maps
--
-- `m` is from `state.map`. [Data](docs/scripts/data.md) has examples.
--
-- ```lua
-- local scores = state.map("scores", { order = "value" })
--
-- -- In a command:
-- scores:set_all { ann = 30, bob = 10, eve = 20 }
-- assert(scores:add("bob", 5) == 15)
-- local best = scores:keys { by = "value", reverse = true, limit = 2 }
-- assert(best[1] == "ann" and best[2] == "eve")
-- ```

---@class tidelock.Rows
---@field by? string "key" (default), the declared order, an index, or "scan" for the order of `scan`
---@field prefix? (string|number|boolean)[] values of the index's first fields; a nil among them fails the call
---@field from? string|number|boolean the first key or value, inclusive
---@field to? string|number|boolean the last one, inclusive
---@field after? string a cursor from `page`; the rows begin behind it
---@field through? string a cursor from `page`; the rows end with it
---@field open? "from"|"to"|"both" excludes that bound
---@field skip? integer rows to skip
---@field limit? integer the maximum number of rows
---@field reverse? boolean descending order
---@field all? boolean for `remove` alone: every row

---@class tidelock.Map<tidelock.V>
local m = {}

--- Returns a copy of the value, or nil.
---@param key tidelock.Key
---@return tidelock.V
function m:get(key) end

--- Stores a copy of the value. It fails for nil and `json.null`; `delete` deletes a row.
---@param key tidelock.Key
---@param value tidelock.V
function m:set(key, value) end

--- Calls `set` for each key of a table without a metatable, in the order of `pairs`.
---@param items table
function m:set_all(items) end

--- Deletes a row if it exists.
---@param key tidelock.Key
function m:delete(key) end

--- Adds `n` to a row exactly, and returns the sum. A new row starts at 0. A decimal string stays a
--- string.
---@param key tidelock.Key
---@param n number|string
---@return any
function m:add(key, n) end

--- Reports whether the row exists.
---@param key tidelock.Key
---@return boolean
function m:has(key) end

--- Returns the number of rows, in constant time, or the number of selected rows.
---@param rows? tidelock.Rows
---@return integer
function m:len(rows) end

--- Returns the key and value of the first row, or of the first selected row, or nil.
---@param rows? tidelock.Rows
---@return tidelock.Key?
---@return tidelock.V
function m:first(rows) end

--- Returns the key and value of the last row, or of the last selected row, or nil.
---@param rows? tidelock.Rows
---@return tidelock.Key?
---@return tidelock.V
function m:last(rows) end

--- Returns `{key, value}` for the rows from `lo` up to but excluding `hi`, or for the rows that
--- `Rows` selects.
---@param lo? tidelock.Key|tidelock.Rows
---@param hi? tidelock.Key
---@param limit? integer
---@return [tidelock.Key,tidelock.V][]
function m:range(lo, hi, limit) end

--- Like `range`, but also returns a cursor for `after` if more rows remain.
---@param rows tidelock.Rows
---@return [tidelock.Key,tidelock.V][]
---@return string?
function m:page(rows) end

--- Like `range`, but returns only keys.
---@param lo? tidelock.Key|tidelock.Rows
---@param hi? tidelock.Key
---@param limit? integer
---@return tidelock.Key[]
function m:keys(lo, hi, limit) end

--- Iterates over the rows of `range`, as they were when the loop began.
---@param lo? tidelock.Key|tidelock.Rows
---@param hi? tidelock.Key
---@param limit? integer
---@return fun():any,tidelock.V
function m:pairs(lo, hi, limit) end

--- Counts the selected rows.
---@param rows tidelock.Rows
---@return integer
function m:count(rows) end

--- Deletes the selected rows, and returns their number. Deleting every row needs `all = true`.
--- It fails if a bound, `prefix`, `skip` or `limit` is written as nil, and for a bound or prefix of a
--- type that no row has there, such as "10" among numbers.
---@param rows tidelock.Rows
---@return integer
function m:remove(rows) end

--- Deletes the rows whose value is `v`, and returns their number. Takes `reverse` and `limit`. With
--- `width`, each row is a list of up to that many items: it removes items, and fills the rows again.
---@param v any
---@param options? table
---@return integer
function m:remove_value(v, options) end

--- Returns the key and value of rank `i`, from 1, among the selected rows.
---@param i integer
---@param rows? tidelock.Rows
---@return tidelock.Key?
---@return tidelock.V
function m:at(i, rows) end

--- Returns the rank of a key among the selected rows, or nil.
---@param key tidelock.Key
---@param rows? tidelock.Rows
---@return integer?
function m:rank(key, rows) end

--- Sets a row's expiry time; nil means never. Reports whether the row exists.
---@param key tidelock.Key
---@param ms? integer
---@return boolean
function m:expire(key, ms) end

--- Returns the time at which a row expires, or nil.
---@param key tidelock.Key
---@return integer?
function m:expires(key) end

--- Counts the rows that have an expiry time. With `lo` or `hi`, it has to read those rows.
---@param lo? tidelock.Key
---@param hi? tidelock.Key
---@return integer
function m:expiring(lo, hi) end

--- Returns the map within the owner's row, which must exist.
---@param key tidelock.Key
---@return tidelock.Map<tidelock.V>
function m:of(key) end

--- Moves a row with the maps that it owns, and reports whether it existed.
---@param from tidelock.Key
---@param to tidelock.Key
---@return boolean
function m:rename(from, to) end

--- Returns the index of the entry that last wrote a row, or nil.
---@param key tidelock.Key
---@return integer?
function m:changed(key) end

--- Returns some rows and the next cursor. Start with 0, and stop when it returns 0.
---@param cursor integer
---@param limit? integer
---@return [tidelock.Key,tidelock.V][]
---@return integer
function m:scan(cursor, limit) end

-- # Libraries
--
-- [Libraries](docs/reference/libraries.md) lists the functions of `crypto`, `encoding`, `time`, `utf8` and
-- `decimal`, which are built in.

--- Returns the functions of a library: `crypto`, `decimal`, `encoding`, `time`, `utf8`, or one that
--- a plugin registers. Load time only.
---@param name string
---@param version integer
---@return table<string,function>
---@overload fun(name: "crypto", version: 1): tidelock.Crypto
---@overload fun(name: "decimal", version: 1): tidelock.Decimal
---@overload fun(name: "decimal", version: 2): tidelock.Decimal
---@overload fun(name: "encoding", version: 1): tidelock.Encoding
---@overload fun(name: "encoding", version: 2): tidelock.Encoding
---@overload fun(name: "time", version: 1): tidelock.TimeLibrary
---@overload fun(name: "time", version: 2): tidelock.TimeLibrary
---@overload fun(name: "utf8", version: 1): tidelock.UTF8
function library(name, version) end

-- # Services
--
-- `s` is a service for [outgoing requests](docs/scripts/services.md).

--- Declares a service from the nodes' configuration. Load time only.
---@param name string
---@return tidelock.Service
function service(name) end

---@class tidelock.Answer
---@field status integer the HTTP status; 408 for a timeout
---@field timeout? boolean true if the deadline came first; the service may have got the request
---@field body? string nil above 64 KiB
---@field headers? table<string,string> of a `request`: those that the configuration lists

---@class tidelock.ServiceRequest
---@field method? "GET"|"HEAD"|"POST"|"PUT"|"PATCH"|"DELETE" default POST with a body, otherwise GET
---@field path? (string|integer)[] up to 16 segments, which follow the service's `url`
---@field trailing_slash? boolean ends the path with a slash
---@field query? table|string a table is encoded like `form`
---@field headers? table<string,string|integer> up to 16, with names in lower case
---@field json? any a body in JSON
---@field form? table a body as a form
---@field body? string a body that is sent unchanged
---@field within? number milliseconds after which the request ends with a timeout

---@class tidelock.CallOptions
---@field command? string the internal command that gets the answer
---@field within? number milliseconds after which the request ends with a timeout

---@class tidelock.Service
local s = {}

--- Queues a request, and returns its id. The internal function `command` receives an `Answer` and
--- the extra arguments. Commands only.
---@param body any
---@param command? string|tidelock.CallOptions
---@param ... any
---@return string
function s:call(body, command, ...) end

--- Like `call`, with a method, path, query and headers. The node sends only what `allow` lists in
--- its configuration.
---@param request tidelock.ServiceRequest
---@param command? string
---@param ... any
---@return string
function s:request(request, command, ...) end

-- # Commands
--
-- See [failures](docs/reference/lua.md#failures), [events](docs/reference/lua.md#events) and
-- [waiting](docs/reference/lua.md#waiting).

--- Logs its arguments, even if the call then fails. It calls no metamethod and changes no result.
---@param ... any
function print(...) end

--- Fails and undoes the call. A code has up to 32 lower-case letters, digits and `_`.
---@param code string
---@param message? string
function fail(code, message) end

--- Publishes an event. Commands only.
---@param topic string
---@param value any
function emit(topic, value) end

--- Undoes the command, and runs it again after an event on one of `topics`. It returns only once
--- `ms` milliseconds have passed, or if the client does not wait. Commands only.
---@param topics string[]
---@param ms? integer
---@param arguments? any[]
function wait(topics, ms, arguments) end

--- Compiles up to 256 KiB into a function whose globals are `env`, or returns nil and a message.
--- `name` is its file name in errors.
---@param text string
---@param env table
---@param name? string
---@return function?
---@return string?
function compile(text, env, name) end

--- Returns the SHA-1 hash in hexadecimal.
---@param text string
---@return string
function sha1(text) end

--- Returns the number of bits that are 1 in a string, such as a bitmap.
---@param text string
---@return integer
function count_bits(text) end

--- Requires clients to pass every parameter of `f` as a string or number; `f` receives strings.
--- Returns `f`, its parameter count, and whether it is variadic. Load time only.
---@param f function
---@return function
---@return integer
---@return boolean
function strict(f) end

-- # The current call
--
-- In a command, every replica gets the same values.
--
-- ```lua
-- local notes = state.map("notes")
--
-- -- In a command:
-- notes:set("monday", { text = "shop", by = ctx.user(), at = ctx.time() })
-- ```

ctx = {}

--- Returns the command's log index. Commands only. The commands of a transaction, a Redis pipeline
--- or a batch of `import` share one index, so take unique ids from a counter.
---@return integer
function ctx.index() end

--- Returns the command's term. Commands only.
---@return integer
function ctx.term() end

--- Returns the leader's time for the command, in Unix milliseconds. It never decreases. Commands
--- only.
---@return integer
function ctx.time() end

--- Returns `ctx.time()` in a command, and the node's time in a query.
---@return integer
function ctx.now() end

--- Returns a random integer from 1 to `n`, or from `n` to `most`. Works in queries too.
---@param n integer
---@param most? integer
---@return integer
function ctx.random(n, most) end

--- Returns the command's unique session id; nil without a session and in timers. Commands only.
---@return integer?
function ctx.client() end

--- Returns the caller; nil without access control and in timers.
---@return string?
function ctx.user() end

--- Returns a copy of an end user's claims; nil for other callers.
---@return table<string,any>?
function ctx.claims() end

-- # Timers
--
-- A [timer](docs/scripts/timers.md) runs a command later.

timer = {}

--- Schedules a command for the time `ms`, in Unix milliseconds, and returns the timer's id.
--- Commands only.
---@param ms integer
---@param command string
---@param ... any
---@return string
function timer.at(ms, command, ...) end

--- Cancels a timer, and reports whether it was pending or held. Commands only.
---@param id string
---@return boolean
function timer.cancel(id) end

-- # Routes
--
-- A [route](docs/scripts/routes.md) gets a `RouteRequest`, and returns a `RouteResponse` or nil.

---@class tidelock.RouteRequest
---@field method string such as `GET`
---@field path string as it was sent, with its escapes
---@field params table<string,string> the segments that the pattern names, unescaped
---@field query string as it was sent, without `?`
---@field headers table<string,string> `content-type` and those that the route lists, in lower case
---@field body string as it was sent

---@class tidelock.RouteResponse
---@field status? integer 200 to 599; default 200
---@field headers? table<string,string|number|string[]> a list repeats a header
---@field body? string|table a table is sent as JSON

---@alias tidelock.Handler fun(request:tidelock.RouteRequest):tidelock.RouteResponse?

---@class tidelock.Route
---@field run tidelock.Handler answers a request
---@field webhook? string the webhook whose signature the node checks
---@field headers? string[] the headers that `run` gets besides `content-type`
---@field digest? table<string,boolean> whether `run` gets a header as a digest; required for `cookie`, and by default true only for `authorization`
---@field public? boolean `true` says that anybody may call it; required beside `allow`, except for a webhook

-- # Formats
--
-- See [JSON and MessagePack](docs/reference/lua.md#json-and-messagepack).

---@class tidelock.json
---@field null any stands for null in an array, and for a field that is null in a copy by `json.keep_nulls`
json = {}

--- Returns compact JSON with sorted keys. A byte that is not UTF-8 becomes U+FFFD.
---@param value any
---@return string
function json.encode(value) end

--- Parses at most 8 MiB of JSON. Malformed text fails with `bad_arguments`.
--- So does an integer beyond 2^53, or a number with more than 17 significant digits; with `{ big = "string" }` it becomes its text.
---@param text string
---@param options? { big: "string" }
---@return any
function json.decode(text, options) end

--- Returns a table that encodes as `{}` while it is empty.
---@return table
function json.object() end

--- Returns a deep copy, in which the fields that were `null` in an argument, a row or decoded text are `json.null`.
--- `pairs` sees them in the copy. `json.null` is true in a condition, so test the fields of the original.
---@generic T
---@param value T
---@return T
function json.keep_nulls(value) end

--- Returns `f`, which then sees every `null` as `json.null`, as in [older scripts](../CHANGELOG.md#jsonwith_nulls).
--- New scripts use `json.keep_nulls`.
---@generic F: function
---@param f F a command, query, route or function of `internal`, `convert` or `revert`
---@param options? { depth: integer }
---@return F
function json.with_nulls(f, options) end

msgpack = {}

--- Returns MessagePack, with sorted keys.
---@param value any
---@return string
function msgpack.pack(value) end

--- Parses at most 8 MiB of MessagePack. Malformed data fails with `bad_arguments`.
---@param data string
---@return any
function msgpack.unpack(data) end

--- The same as `unpack`.
---@param list table
---@param i? integer
---@param j? integer
---@return any ...
function table.unpack(list, i, j) end

-- # Formats of Redis
--
-- These functions behave as they do in the scripts of Redis.
--
-- ```lua
-- assert(cjson.encode {} == "{}")
-- assert(struct.pack(">H", 258) == "\1\2")
-- ```

cjson = {}

--- Returns JSON as Redis writes it: 14 digits, keys in the order of `pairs`, an empty table as `{}`.
---@param value any
---@param settings? tidelock.CJSON
---@return string
function cjson.encode(value, settings) end

--- Parses JSON as Redis does. Numbers are rounded, and `null` is `cjson.null` everywhere.
---@param text string
---@param settings? tidelock.CJSON
---@return any
function cjson.decode(text, settings) end

--- The same as `json.null`.
---@type userdata
cjson.null = json.null

---@class tidelock.CJSON
---@field max_depth? integer of nesting; default and maximum 1000
---@field invalid_numbers? boolean|"null" allows `inf` and `nan`; by default only in `decode`
---@field precision? integer digits; default and maximum 14
---@field sparse_ratio? integer slots allowed per array element (2); 0 is unlimited
---@field sparse_safe? integer slots always allowed (10)
---@field sparse_convert? boolean encodes a sparser array as an object instead of failing

cmsgpack = {}

--- Concatenates the MessagePack of each value. Tables deeper than 16 become nil.
---@param ... any
---@return string
function cmsgpack.pack(...) end

--- Returns all values, at most 8000.
---@param data string
---@return any ...
function cmsgpack.unpack(data) end

--- Returns the next offset, or -1, and the value at `offset`, counted from 0.
---@param data string
---@param offset? integer
---@return integer
---@return any
function cmsgpack.unpack_one(data, offset) end

--- Like `unpack_one`, for up to `limit` values.
---@param data string
---@param limit integer
---@param offset? integer
---@return integer
---@return any ...
function cmsgpack.unpack_limit(data, limit, offset) end

struct = {}

--- Packs values, little-endian by default. The options are `< > ! x b B h H i I l L T f d s c`;
--- `!`, `i`, `I` and `c` take a size.
---@param format string
---@param ... number|string
---@return string
function struct.pack(format, ...) end

--- Returns the values at `position`, and the next position.
---@param format string
---@param data string
---@param position? integer
---@return any ...
function struct.unpack(format, data, position) end

--- Returns a format's size in bytes.
---@param format string
---@return integer
function struct.size(format) end

-- # Bits
--
-- These functions work on 32-bit integers.
--
-- ```lua
-- assert(bit.band(12, 10) == 8)
-- assert(bit.tohex(255, 4) == "00ff")
-- ```

bit = {}

--- Converts to a signed 32-bit integer, as all these functions do.
---@param x number
---@return integer
function bit.tobit(x) end

--- Returns hexadecimal digits, by default 8.
---@param x integer
---@param digits? integer
---@return string
function bit.tohex(x, digits) end

--- Inverts all bits.
---@param x integer
---@return integer
function bit.bnot(x) end

--- Returns the bitwise and.
---@param x integer
---@param ... integer
---@return integer
function bit.band(x, ...) end

--- Returns the bitwise or.
---@param x integer
---@param ... integer
---@return integer
function bit.bor(x, ...) end

--- Returns the bitwise exclusive or.
---@param x integer
---@param ... integer
---@return integer
function bit.bxor(x, ...) end

--- Shifts left.
---@param x integer
---@param n integer
---@return integer
function bit.lshift(x, n) end

--- Shifts right, filling with zeros.
---@param x integer
---@param n integer
---@return integer
function bit.rshift(x, n) end

--- Shifts right, keeping the sign.
---@param x integer
---@param n integer
---@return integer
function bit.arshift(x, n) end

--- Rotates left.
---@param x integer
---@param n integer
---@return integer
function bit.rol(x, n) end

--- Rotates right.
---@param x integer
---@param n integer
---@return integer
function bit.ror(x, n) end

--- Reverses the four bytes.
---@param x integer
---@return integer
function bit.bswap(x) end

-- # Library crypto
--
-- [`crypto`](docs/reference/libraries.md#crypto) computes hashes, and checks signatures.
--
-- ```lua
-- local crypto, encoding = library("crypto", 1), library("encoding", 2)
--
-- -- In a command:
-- assert(encoding.hex(crypto.sha256("abc")):sub(1, 8) == "ba7816bf")
-- ```

---@class tidelock.Crypto
local crypto = {}

--- Returns the SHA-256 of `s`, as 32 raw bytes.
---@param s string
---@return string
function crypto.sha256(s) end

--- Returns the SHA-512 of `s`, as 64 raw bytes.
---@param s string
---@return string
function crypto.sha512(s) end

--- Returns the HMAC of `s`, as raw bytes.
---@param hash "sha1"|"sha256"|"sha512"
---@param key string
---@param s string
---@return string
function crypto.hmac(hash, key, s) end

--- Compares two strings in a time that depends only on their lengths.
---@param a string
---@param b string
---@return boolean
function crypto.equal(a, b) end

--- Checks a signature of `s`. The public key and the signature are raw bytes.
---@param kind "ed25519"|"p256"
---@param key string
---@param s string
---@param signature string
---@return boolean
function crypto.verify(kind, key, s, signature) end

-- # Library encoding
--
-- [`encoding`](docs/reference/libraries.md#encoding) converts bytes to text, and back.
--
-- ```lua
-- local encoding = library("encoding", 2)
--
-- -- In a command:
-- assert(encoding.base64("hi") == "aGk=")
-- assert(encoding.from_form("q=green%20tea").q == "green tea")
-- ```

---@class tidelock.Encoding
local encoding = {}

--- Returns two lower-case digits for each byte.
---@param s string
---@return string
function encoding.hex(s) end

--- Decodes hexadecimal digits of either case. White space may separate the bytes.
---@param text string
---@return string
function encoding.from_hex(text) end

--- Returns base64 with padding.
---@param s string
---@return string
function encoding.base64(s) end

--- Decodes base64, with or without padding, which may be in lines.
---@param text string
---@return string
function encoding.from_base64(text) end

--- Returns base64 for URLs, without padding.
---@param s string
---@return string
function encoding.base64url(s) end

--- Decodes base64 for URLs, with or without padding.
---@param text string
---@return string
function encoding.from_base64url(text) end

--- Escapes all bytes but letters, digits and `-._~` as `%XX`.
---@param s string
---@return string
function encoding.url(s) end

--- Decodes each `%XX`; `+` stays.
---@param text string
---@return string
function encoding.from_url(text) end

--- Returns a form with sorted keys. Inner tables become `a[b][0]=c`.
---@param fields table<string,any>
---@return string
function encoding.form(fields) end

--- Returns up to 1000 fields of a form. A repeated name has a list.
---@param text string
---@return table<string,string|string[]>
function encoding.from_form(text) end

--- Escapes text for an element or a quoted attribute of HTML.
---@param s string
---@return string
function encoding.html(s) end

-- # Library time
--
-- [`time`](docs/reference/libraries.md#time) computes with dates. A time is a number of milliseconds since 1970.
--
-- ```lua
-- local time = library("time", 2)
--
-- -- In a command:
-- local due = time.add(time.parse("2026-01-31T09:00:00Z"), { months = 1 })
-- assert(time.format(due) == "2026-02-28T09:00:00.000Z")
-- ```

---@class tidelock.Date
---@field year integer 1 to 9999
---@field month? integer 1 to 12
---@field day? integer 1 to 31
---@field hour? integer 0 to 23
---@field minute? integer 0 to 59
---@field second? integer 0 to 59
---@field millisecond? integer 0 to 999
---@field weekday? integer 1 for Monday to 7; `at` ignores it
---@field yearday? integer 1 to 366; `at` ignores it
---@field offset? integer local time minus UTC, in milliseconds; in `at`, a zone must agree with it

---@class tidelock.Amount
---@field years? integer moves the local date
---@field months? integer moves the local date
---@field weeks? integer moves the local date
---@field days? integer moves the local date
---@field hours? integer elapsed time
---@field minutes? integer elapsed time
---@field seconds? integer elapsed time
---@field milliseconds? integer elapsed time

---@class tidelock.TimeLibrary
local time = {}

--- Returns the local date and time. A zone is a name such as "Europe/Berlin", by default "UTC".
---@param ms integer
---@param zone? string
---@return tidelock.Date
function time.date(ms, zone) end

--- Returns the milliseconds since 1970 of a local date and time.
---@param fields tidelock.Date
---@param zone? string
---@return integer
function time.at(fields, zone) end

--- Adds months, then days, then elapsed time. A month after 31 January is the end of February.
---@param ms integer
---@param amount tidelock.Amount
---@param zone? string
---@return integer
function time.add(ms, amount, zone) end

--- Returns text of RFC 3339, such as "2026-01-31T09:00:00.000Z".
---@param ms integer
---@param zone? string
---@return string
function time.format(ms, zone) end

--- Returns the milliseconds since 1970 of a date, a time and an offset, such as
--- "2026-01-31 10:00:00+01:00".
---@param text string
---@return integer
function time.parse(text) end

--- Returns the first time after `ms` of a cron expression, such as "0 9 * * mon-fri" or "@daily".
---@param cron string
---@param ms integer
---@param zone? string
---@return integer
function time.next(cron, ms, zone) end

-- # Library utf8
--
-- [`utf8`](docs/reference/libraries.md#utf8) counts characters, where `string` counts bytes.
--
-- ```lua
-- local utf8 = library("utf8", 1)
--
-- -- In a command:
-- assert(#"café" == 5 and utf8.len("café") == 4)
-- ```

---@class tidelock.UTF8
local utf8 = {}

--- Reports whether `s` is valid UTF-8.
---@param s string
---@return boolean
function utf8.valid(s) end

--- Returns the number of characters.
---@param s string
---@return integer
function utf8.len(s) end

--- Is `string.sub` with positions that count characters.
---@param s string
---@param i integer
---@param j? integer
---@return string
function utf8.sub(s, i, j) end

--- Returns the string of these code points.
---@param ... integer
---@return string
function utf8.char(...) end

--- Returns the code points of the characters `i` (1) to `j` (`i`).
---@param s string
---@param i? integer
---@param j? integer
---@return integer ...
function utf8.codepoint(s, i, j) end

-- # Library decimal
--
-- [`decimal`](docs/reference/libraries.md#decimal) computes exactly with decimal numbers, such as prices.
--
-- ```lua
-- local decimal = library("decimal", 2)
--
-- -- In a command:
-- assert(decimal.mul("19.99", "0.19", 2) == "3.80")
-- ```

---@alias tidelock.Rounding "half_up"|"half_even"|"down"|"up"

---@class tidelock.Decimal
local decimal = {}

--- Returns `a + b`: exactly, or rounded once to `places`.
---@param a string|number
---@param b string|number
---@param places? integer
---@param mode? tidelock.Rounding
---@return string
function decimal.add(a, b, places, mode) end

--- Returns `a - b`: exactly, or rounded once to `places`.
---@param a string|number
---@param b string|number
---@param places? integer
---@param mode? tidelock.Rounding
---@return string
function decimal.sub(a, b, places, mode) end

--- Returns `a * b`: exactly, or rounded once to `places`.
---@param a string|number
---@param b string|number
---@param places? integer
---@param mode? tidelock.Rounding
---@return string
function decimal.mul(a, b, places, mode) end

--- Returns `a / b`: exactly, or rounded once to `places`.
---@param a string|number
---@param b string|number
---@param places? integer
---@param mode? tidelock.Rounding
---@return string
function decimal.div(a, b, places, mode) end

--- Rounds to `places` (0) by `mode` ("half_up").
---@param a string|number
---@param places? integer
---@param mode? tidelock.Rounding
---@return string
function decimal.round(a, places, mode) end

--- Returns -1 if `a < b`, 0 if they are equal, and otherwise 1.
---@param a string|number
---@param b string|number
---@return integer
function decimal.cmp(a, b) end

-- # Tests
--
-- A [test file](docs/scripts/test.md) returns `Tests`, and each test gets `t`.

---@alias tidelock.Random fun(lo?:integer|any[],hi?:integer):any

---@class tidelock.Recent
---@field result any of a successful workload call
---@field args any[] of that call
---@field user? string its caller
---@field claims? table<string,any> of that user

---@class tidelock.Request
---@field body string JSON, or the encoded body of a `request`
---@field key string the idempotency key
---@field method? string of a `request`, as are the following
---@field path? string the escaped segments, joined by slashes
---@field query? string encoded
---@field headers? table<string,string> by their names in lower case

---@class tidelock.Tests
---@field tests? table<string,fun(t:tidelock.Test)> by name; each has a new machine
---@field workload? fun(random:tidelock.Random,now:integer,recent:table<string,tidelock.Recent[]>):any[] returns a random call
---@field services? table<string,fun(call:tidelock.Request,random:tidelock.Random):integer?,any> by name; each returns a status and a body
---@field final? table<string,integer[]> by service: the statuses of the key `final` in the nodes' configuration
---@field from? string the file of an earlier version, from which random tests upgrade

---@class tidelock.Test
local t = {}

--- Runs a command and checks the invariant. A failure ends the test.
---@param command string
---@param ... any
---@return any
function t.call(command, ...) end

--- Runs a query. A failure ends the test.
---@param name string
---@param ... any
---@return any
function t.query(name, ...) end

--- Checks that a command or query fails with this code, and returns the message.
---@param code string
---@param name string
---@param ... any
---@return string
function t.fails(code, name, ...) end

--- Sends a request like `POST /hooks/stripe` to a route, and returns the response. It counts as
--- signed; a webhook needs `id`. The test fails if the route has a script error.
---@param line string
---@param options? {body?:string|table,headers?:table<string,string>,id?:string}
---@return {status:integer,headers:table<string,string|string[]>,body:string,repeated:boolean}
function t.request(line, options) end

--- Returns a request to a route, which a workload returns in place of a call. Test files only.
---@param line string
---@param options? {body?:string|table,headers?:table<string,string>,id?:string}
---@return any
function request(line, options) end

--- Checks that two values are deeply equal.
---@param got any
---@param want any
---@param what? string
function t.equal(got, want, what) end

--- Checks that a condition is neither false nor nil, and returns it.
---@param condition any
---@param what? string
---@return any
function t.check(condition, what) end

--- Advances the clock, fires each due timer and timeout at its time, and returns their number.
---@param ms integer
---@return integer
function t.advance(ms) end

--- Advances the clock while no node leads. Then a new leader fires the timers that are due, and
--- `t.outage` returns their number.
---@param ms integer
---@return integer
function t.outage(ms) end

--- Sets `ctx.client()` for later commands.
---@param client? integer
function t.as(client) end

--- Sets `ctx.user()` and `ctx.claims()` for later calls.
---@param name? string
---@param claims? table<string,any>
function t.as_user(name, claims) end

--- Returns the time of the next command.
---@return integer
function t.time() end

--- Returns the last 100,000 events, of one topic or all, as `{topic, value}`.
---@param topic? string
---@return any[][]
function t.events(topic) end

--- Continues with a machine restored from a snapshot.
function t.restore() end

--- Returns the pending requests to one service or all. `body`, `path` and `query` are encoded.
---@param service? string
---@return {id:string,service:string,body:string,command:string?,deadline:integer?,method:string?,path:string?,query:string?,headers:table?}[]
function t.calls(service) end

--- Answers a request or its id. A body other than a string is sent as JSON. `headers` is for the
--- answer to a `request`. The test fails if the request is then held.
---@param call table|string
---@param status integer
---@param body? any
---@param headers? table<string,string>
function t.answer(call, status, body, headers) end

--- Starts with another version of the script, from a file beside the test.
---@param file string
function t.start(file) end

--- Pushes a file beside the test, by default the tested script. A refusal ends the test.
---@param file? string
function t.push(file) end

--- Runs one step of a conversion, and reports whether more remain; `t.advance` runs all. Fails if
--- it has stopped.
---@return boolean
function t.step() end

--- Returns to the previous version. It may lose the fields or collections that it names, or
--- anything with `"*"`.
---@param ... string
function t.rollback(...) end
