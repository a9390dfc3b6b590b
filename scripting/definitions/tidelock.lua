---@meta
-- The functions of Tidelock for scripts and their tests. Editors read this file; it never runs.

-- # State

---@alias tidelock.Key string|integer

---@class tidelock.MapOptions
---@field order? string a second order: "value", or the name of a field of the values
---@field expires? boolean rows can expire
---@field keep_expiry? boolean false: `set` and `set_all` forget when the row expires
---@field changes? boolean the index of the last change of each row is recorded
---@field scan? boolean the map can be read in steps
---@field of? tidelock.Map each row of that map has a map of its own
---@field indexes? table<string,tidelock.Index> up to 8 further orders, by name

---@class tidelock.Index: string[]
---@field unique? boolean no two rows may have the same values in the 1 to 4 listed fields

state = {}

--- Declares a replicated map, ordered by key. Only while the script loads.
---@param name string
---@param options? tidelock.MapOptions
---@return tidelock.Map
function state.map(name, options) end

--- Declares a replicated value, which a new cluster sets to `initial`. Only while the script loads.
---@param name string
---@param initial? any
---@return tidelock.Value
function state.value(name, initial) end

--- Lets Redis clients choose one of n scopes, at most 16. Returns a function that reads the scope of a call, or sets it. Only while the script loads.
---@param n integer
---@return fun(scope?:integer):integer
function state.scopes(n) end

---@class tidelock.Value
local v = {}

--- Returns a copy of the value.
---@return any
function v:get() end

--- Replaces the value.
---@param value any
function v:set(value) end

-- # Maps

---@class tidelock.Rows
---@field by? string the order: "key", the default, the declared one, or an index
---@field prefix? (string|number|boolean)[] the values of the first fields of the index
---@field from? string|number|boolean the first key, or value of the next field
---@field to? string|number|boolean the last one, which is included
---@field after? string a cursor that `page` has returned
---@field open? "from"|"to"|"both" that end is not included
---@field skip? integer how many rows to leave out
---@field limit? integer how many rows at most
---@field reverse? boolean begins with the last row

---@class tidelock.Map
local m = {}

--- Returns a copy of the value, or nil.
---@param key tidelock.Key
---@return any
function m:get(key) end

--- Stores a copy of the value; nil deletes the row.
---@param key tidelock.Key
---@param value any
function m:set(key, value) end

--- Sets every key of a table to its value there.
---@param items table
function m:set_all(items) end

--- Deletes a row, if there is one.
---@param key tidelock.Key
function m:delete(key) end

--- Adds exactly, from 0 for a new key, and returns the sum. Text is added as a decimal number and
--- stays text.
---@param key tidelock.Key
---@param n number|string
---@return any
function m:add(key, n) end

--- Reports whether there is such a row.
---@param key tidelock.Key
---@return boolean
function m:has(key) end

--- Returns the number of rows, in constant time.
---@return integer
function m:len() end

--- Returns the lowest key and its value, or nil.
---@return tidelock.Key?
---@return any
function m:first() end

--- Returns the highest key and its value, or nil.
---@return tidelock.Key?
---@return any
function m:last() end

--- Returns rows as `{key, value}`: from `lo` to before `hi`, or those that a table of options
--- selects.
---@param lo? tidelock.Key|tidelock.Rows
---@param hi? tidelock.Key
---@param limit? integer
---@return any[][]
function m:range(lo, hi, limit) end

--- Returns the selected rows as `range` does, and a cursor for `after` if `limit` has left rows out.
---@param rows tidelock.Rows
---@return any[][]
---@return string?
function m:page(rows) end

--- Returns the keys of the rows that `range` returns.
---@param lo? tidelock.Key|tidelock.Rows
---@param hi? tidelock.Key
---@param limit? integer
---@return tidelock.Key[]
function m:keys(lo, hi, limit) end

--- Iterates over keys and values from `lo` to before `hi`, as they were when the loop began.
---@param lo? tidelock.Key
---@param hi? tidelock.Key
---@return fun():any,any
function m:pairs(lo, hi) end

--- Returns the number of the selected rows.
---@param rows tidelock.Rows
---@return integer
function m:count(rows) end

--- Deletes the selected rows, and returns their number.
---@param rows tidelock.Rows
---@return integer
function m:remove(rows) end

--- Returns the key and value at place `i`, counted from 1. The options are `by`, `prefix` and
--- `reverse`.
---@param i integer
---@param order? tidelock.Rows
---@return tidelock.Key?
---@return any
function m:at(i, order) end

--- Returns the place of a key, or nil. The options are `by`, `prefix` and `reverse`.
---@param key tidelock.Key
---@param order? tidelock.Rows
---@return integer?
function m:rank(key, order) end

--- Sets the time at which a row expires; nil means never. Reports whether there is such a row.
--- Needs the option `expires`.
---@param key tidelock.Key
---@param ms? integer
---@return boolean
function m:expire(key, ms) end

--- Returns the time at which a row expires, or nil.
---@param key tidelock.Key
---@return integer?
function m:expires(key) end

--- Returns the number of rows from `lo` to before `hi` that have a time.
---@param lo? tidelock.Key
---@param hi? tidelock.Key
---@return integer
function m:expiring(lo, hi) end

--- Returns the map within a row of the owner, and fails without such a row. Needs the option `of`.
---@param key tidelock.Key
---@return tidelock.Map
function m:of(key) end

--- Moves a row with all that it owns, and reports whether there was one.
---@param from tidelock.Key
---@param to tidelock.Key
---@return boolean
function m:rename(from, to) end

--- Returns the index of the entry that wrote a row last, or nil. Needs the option `changes`.
---@param key tidelock.Key
---@return integer?
function m:changed(key) end

--- Returns some rows and the next cursor. The first cursor is 0, and so is the last. Needs the
--- option `scan`.
---@param cursor integer
---@param limit? integer
---@return any[][]
---@return integer
function m:scan(cursor, limit) end

-- # Services

--- Declares an outside service, which the configuration of the nodes describes. Only while the script
--- loads.
---@param name string
---@return tidelock.Service
function service(name) end

---@class tidelock.Answer
---@field status integer of HTTP
---@field body? string nil above 64 KiB

---@class tidelock.Service
local s = {}

--- Stores a request, which the leader sends after the command has committed, and returns its id. The
--- body is sent as JSON. The internal function `command` gets an `Answer`, and then the further
--- arguments. Only in commands.
---@param body any
---@param command? string
---@param ... any
---@return string
function s:call(body, command, ...) end

-- # Commands

---@class tidelock.Machine
---@field name string letters, digits, _ and -
---@field version integer rises with each push
---@field commands table<string,function> change the state, one at a time and atomically
---@field queries? table<string,function> read the state
---@field internal? table<string,function> commands that clients cannot call
---@field limits? {steps?:integer,bytes?:integer} what one call may use
---@field allow? fun(user:string?,command:string,...):any decides whether a command runs
---@field invariant? fun() raises an error if the state is wrong
---@field convert? table<string,fun(row:any,key:tidelock.Key):any> bring the rows of maps into a new form
---@field migrate? fun(from:integer) runs once when this version takes over
---@field rollback? fun(to:integer) runs once when an older version takes over again

--- Writes its arguments to the log of the leader, or of the node that runs the query. It changes no
--- result.
---@param ... any
function print(...) end

--- Ends the call with a failure, and undoes what it has written. A code has at most 32 small
--- letters, digits and `_`.
---@param code string
---@param message? string
function fail(code, message) end

--- Makes an event that clients can watch. Commands only.
---@param topic string
---@param value any
function emit(topic, value) end

--- Undoes the command, which is called again after an event. Returns when the time is up.
---@param topics string[]
---@param ms? integer
---@param arguments? any[]
function wait(topics, ms, arguments) end

--- Returns a function whose global variables are the fields of `env`, or nil and a message.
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

--- Makes clients pass all named parameters of `f`, which gets them as strings. Returns `f`, their
--- number, and whether it takes more.
---@param f function
---@return function
---@return integer
---@return boolean
function strict(f) end

ctx = {}

--- Returns the index of the command in the log. Commands only.
---@return integer
function ctx.index() end

--- Returns the term of the command. Commands only.
---@return integer
function ctx.term() end

--- Returns the time of the command in milliseconds since 1970. It never goes back. Commands only.
---@return integer
function ctx.time() end

--- Returns `ctx.time()` in a command, and the time of the node in a query.
---@return integer
function ctx.now() end

--- Returns a random integer from 1 to `n`, in a query too.
---@param n integer
---@return integer
function ctx.random(n) end

--- Returns the session of the command; nil without one, and for timers. Commands only.
---@return integer?
function ctx.client() end

--- Returns the user of the command or query; nil without access control, and for timers.
---@return string?
function ctx.user() end

--- Returns the claims of the end user who has sent the command or query; nil for other callers.
---@return table<string,any>?
function ctx.claims() end

timer = {}

--- Has a command of this machine called at a time, and returns the id of the timer. Commands only.
---@param ms integer
---@param command string
---@param ... any
---@return string
function timer.at(ms, command, ...) end

--- Removes a timer, and reports whether it was still there. Commands only.
---@param id string
---@return boolean
function timer.cancel(id) end

-- # Formats

---@class tidelock.json
---@field null any stands for null in an array
json = {}

--- Returns JSON without blanks, with sorted keys.
---@param value any
---@return string
function json.encode(value) end

--- Parses at most 8 MiB of JSON.
---@param text string
---@return any
function json.decode(text) end

--- Returns a new table that is `{}` in JSON and in results while it is empty.
---@return table
function json.object() end

msgpack = {}

--- Returns MessagePack, with sorted keys.
---@param value any
---@return string
function msgpack.pack(value) end

--- Parses at most 8 MiB of MessagePack.
---@param data string
---@return any
function msgpack.unpack(data) end

--- Returns the elements from `i` to `j`, as `unpack` does.
---@param list table
---@param i? integer
---@param j? integer
---@return any ...
function table.unpack(list, i, j) end

-- # Formats of Redis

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
---@field max_depth? integer tables within each other; at most 1000, the default
---@field invalid_numbers? boolean|"null" whether `inf` and `nan` are taken; by default only by `decode`
---@field precision? integer digits of a number; at most 14, the default
---@field sparse_ratio? integer a list may have so many places for each element (2); 0 is any number
---@field sparse_safe? integer a list may always have so many places (10)
---@field sparse_convert? boolean a sparser list is written as an object, instead of failing

cmsgpack = {}

--- Returns the MessagePack of each value, joined. Tables deeper than 16 become `nil`.
---@param ... any
---@return string
function cmsgpack.pack(...) end

--- Returns all values, at most 8000.
---@param data string
---@return any ...
function cmsgpack.unpack(data) end

--- Returns the offset of the rest, or -1, and the value at an offset, which is counted from 0.
---@param data string
---@param offset? integer
---@return integer
---@return any
function cmsgpack.unpack_one(data, offset) end

--- The same for up to `limit` values.
---@param data string
---@param limit integer
---@param offset? integer
---@return integer
---@return any ...
function cmsgpack.unpack_limit(data, limit, offset) end

struct = {}

--- Returns values as bytes. The options are `< > ! x b B h H i I l L T f d s c`; `!`, `i`, `I` and
--- `c` take a size. Without `>`, the least significant byte comes first.
---@param format string
---@param ... number|string
---@return string
function struct.pack(format, ...) end

--- Returns the values at a position, and the position behind them.
---@param format string
---@param data string
---@param position? integer
---@return any ...
function struct.unpack(format, data, position) end

--- Returns the number of bytes of a format.
---@param format string
---@return integer
function struct.size(format) end

-- # Bits

bit = {}

--- Converts to a signed integer of 32 bits, as all these functions do.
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

--- Shifts right, and fills with zeros.
---@param x integer
---@param n integer
---@return integer
function bit.rshift(x, n) end

--- Shifts right, and keeps the sign.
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

-- # Tests

---@alias tidelock.Random fun(lo?:integer|any[],hi?:integer):any

---@class tidelock.Recent
---@field result any of a call of the workload that has succeeded
---@field args any[] of that call
---@field user? string who made it
---@field claims? table<string,any> of that user

---@class tidelock.Request
---@field body string JSON
---@field key string the same in each attempt of a call

---@class tidelock.Tests
---@field tests? table<string,fun(t:tidelock.Test)> by name; each has a new machine
---@field workload? fun(random:tidelock.Random,now:integer,recent:table<string,tidelock.Recent[]>):any[] returns a random call; its fields `user` and `claims` are who makes it
---@field services? table<string,fun(call:tidelock.Request,random:tidelock.Random):integer?,any> by name; each returns the status and the body of a response

---@class tidelock.Test
local t = {}

--- Returns the result of a command, and checks the invariant. A failure ends the test.
---@param command string
---@param ... any
---@return any
function t.call(command, ...) end

--- Returns the result of a query. A failure ends the test.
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

--- Checks that two values are equal, tables by their contents.
---@param got any
---@param want any
---@param what? string
function t.equal(got, want, what) end

--- Checks that a condition is neither false nor nil, and returns it.
---@param condition any
---@param what? string
---@return any
function t.check(condition, what) end

--- Lets time pass, and returns how many timers have fired.
---@param ms integer
---@return integer
function t.advance(ms) end

--- Sets the result of `ctx.client()` for the commands that follow.
---@param client? integer
function t.as(client) end

--- Sets the results of `ctx.user()` and `ctx.claims()` for the commands and queries that follow.
---@param name? string
---@param claims? table<string,any>
function t.as_user(name, claims) end

--- Returns the time of the next command.
---@return integer
function t.time() end

--- Returns the events so far as `{topic, value}`; without a topic, all. Reading `@timer` expects timers that crashed.
---@param topic? string
---@return any[][]
function t.events(topic) end

--- Continues with a machine that is restored from a snapshot of this one.
function t.restore() end

--- Returns the pending calls to a service, or to all. `body` is JSON text.
---@param service? string
---@return {id:string,service:string,body:string,command:string?}[]
function t.calls(service) end

--- Answers one of `t.calls()`, or the call with this id. A body that is no string is sent as JSON. If
--- the call is then held, the test ends.
---@param call table|string
---@param status integer
---@param body? any
function t.answer(call, status, body) end

--- Begins the test with another version of the script, a file beside the test.
---@param file string
function t.start(file) end

--- Pushes a file beside the test; by default the tested script. A refusal ends the test.
---@param file? string
function t.push(file) end

--- Takes one step of a conversion, and returns whether another is due.
---@return boolean
function t.step() end

--- Returns to the version before the last push.
function t.rollback() end
