-- tidelock: check types
local time, crypto, decimal = library("time", 2), library("crypto", 1), library("decimal", 2)
local users = state.map("users", { indexes = { email = { "email" } }, order = "age", scan = true })
local posts = state.map("posts", { indexes = { slug = { "slug" } } })
local likes, last = state.map("likes", { of = posts }), state.value("last", 0)
local mail, random = service("mail"), state.random()
local db, NEWEST, MISSPELLED = { users = users }, { by = "slug", reverse = true }, { by = "slgu" }
local LIMITS, util, commands, internal, routes = { posts = 10 }, {}, {}, {}, {}
function util.trim(text) return text:match("^%s*(.-)%s*$") end

function commands.methods(name)
  users:gte(1) -- want undefined-name
  db.users:delte(1) -- want undefined-name
  likes:of(1):sett(1, 1) -- want undefined-name
  last:add(1) -- want undefined-name
  mail:send({}) -- want undefined-name
  random:tokne() -- want undefined-name
  pcall(users.fisrt, users) -- want undefined-name
  local alias = name and users or posts
  alias:lenght() -- want undefined-name
  name:lowre() -- want undefined-name
  ctx.user():trim() -- want undefined-name
  ctx.usr() -- want undefined-name
  timer.after(1) -- want undefined-name
  json.parse("1") -- want undefined-name
  time.fromat(1) -- want undefined-name
  string.uper("a") -- want undefined-name
  util.tirm("a") -- want undefined-name
  if type(name) == "tabel" then return end -- want undefined-name
  return LIMITS.post, usres -- want undefined-name undefined-name
end

local function lookup(map, index) return map:range { by = index, limit = 1 } end
local function size(map) return map:length() end -- want undefined-name

function commands.options(after)
  users:range { by = "emial" } -- want undefined-name
  users:count { by = "slug" } -- want undefined-name
  users:page { limt = 1 } -- want unknown-option
  users:first { open = "form" } -- want undefined-name
  posts:keys(MISSPELLED) -- want undefined-name
  local options = { reverse = true }
  options.aftr = after -- want unknown-option
  posts:keys(options)
  lookup(users, "email")
  lookup(posts, "email") -- want undefined-name
  size(users)
  mail:request { methdo = "GET" } -- want unknown-option
  mail:request { method = "post" } -- want undefined-name
  json.decode("1", { bigs = "string" }) -- want unknown-option
  cjson.encode(1, { precison = 3 }) -- want unknown-option
  time.add(1, { day = 1 }) -- want unknown-option
  time.format(1, "Europe/Berln") -- want undefined-name
  crypto.hmac("sha-256", "", "") -- want undefined-name
  decimal.round(1, 0, "half-up") -- want undefined-name
  decimal.mul(1, 1, 0, "floor") -- want undefined-name
  return time.date(1).yaer -- want undefined-name
end

local function later(name) timer.at(1, name) end

function commands.effects()
  timer.at(1, "expier") -- want undefined-name
  later("expire")
  later("expird") -- want undefined-name
  mail:call({}, "sent", 1)
  mail:call({}, { command = "sent", within = 1000 }, 1)
  mail:call({}, { command = "snet", within = 1000 }) -- want undefined-name
  mail:call({}, { command = "sent", witin = 1000 }) -- want unknown-option
  mail:call({}, "snet") -- want undefined-name
  mail:request({}, "effects") -- want undefined-name
  emit("pushed")
  wait { "pusehd" } -- want undefined-name
end

function internal.expire() end

function internal.sent(answer)
  print(answer.status, answer.headers.etag, json.decode(answer.body).id)
  print(answer.stauts) -- want undefined-name
  print(answer.body.id) -- want string-field
end

---@param name string
function commands.typed(name) return name.first end -- want string-field

local function nameOf(request) return request.body.name end -- want string-field
local function route(pattern, run)
  routes[pattern] = { headers = { "X-Token" }, run = function(r) return select(2, pcall(run, r)) end }
end

route("POST /a/{id}", function(request)
  print(request.params.id, request.headers["x-token"], request.headers["content-type"], nameOf(request))
  print(request.parms) -- want undefined-name
  print(request.params.name) -- want undefined-name
  print(request.headers["X-Token"]) -- want undefined-name
  print(request.query.page) -- want string-field
  print(request.query[1]) -- want string-field
  local body = request.body
  print(body.format) -- want string-field
end)
routes["GET /b/{rest...}"] = function(r) return { body = r.params.rest, staus = 200 } end -- want unknown-option
routes["GET /c"] = function(r) return { body = r.params.id } end -- want undefined-name

local function wrap(f) return function(...) return f(...) end end
routes["GET /w"] = wrap(function(r) return { body = r.pth } end) -- want undefined-name

local Repository = {}
Repository.__index = Repository
function Repository:find() return self.map:newest() end -- want undefined-name
local repository = setmetatable({ map = users }, Repository)

function commands.objects(name)
  repository:find()
  repository:fnid() -- want undefined-name
  if ctx.user == name then return end -- want undefined-name
  last:set { at = ctx.time } -- want undefined-name
  return ctx.claims.role, ctx.claims ~= nil -- want undefined-name
end

-- The rest is right.
local Queue = {}
Queue.__index = Queue
function Queue:gets() return self.items end
function Queue:goto() end
local HOOKS = { after = print }

local function listed(map, by)
  if by == "all" then return map:range {} end
  return map:range { by = by }
end
local function title(v) return type(v) == "table" and v.title or v end
local function either(map) return map:range { by = map == users and "email" or "slug" } end
local function shared(request) return { body = request.params.id or request.params.name } end
routes["GET /d/{id}"], routes["GET /e/{name}"] = shared, shared

function commands.right(object, by)
  setmetatable({}, Queue):gets()
  object:gets()
  object:goto()
  object:anything()
  users:range { by = "age" } users:range { by = "scan" } users:range { by = "key" } users:range { by = by }
  posts:range(NEWEST)
  listed(users, "all") title("text") either(users) either(posts)
  if HOOKS.before then HOOKS.before() end
  if ctx.region then print(ctx.region()) end
  local options = { draft = true }
  options.draft = nil
  users:keys(options)
  time.format(1, "Mars/Olympus")
  return (""):rep(2), ("").rep, LIMITS.comments
end

return { name = "names", version = 1, commands = commands, internal = internal, routes = routes }
