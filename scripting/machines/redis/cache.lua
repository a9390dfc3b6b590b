-- The texts of scripts. Those of SCRIPT LOAD stay until SCRIPT FLUSH. Those of EVAL are not part of
-- the size of the machine, so the least recently used are dropped, as in Redis 7.4.

local exempt, uncounted = state.exempt, state.uncounted

local loaded = state.map("scripts")                       -- SHA-1 -> text
local cached = uncounted(state.map("cached"))             -- SHA-1 -> text
local queue = uncounted(state.map("cached_queue"))        -- ascending numbers -> SHA-1
local places = uncounted(state.map("cached_places"))      -- SHA-1 -> its number in `queue`
local added = uncounted(state.value("cached_added"))      -- the number at which one was added last
local bytes = uncounted(state.value("cached_bytes"))      -- of the texts in `cached`; nil: 0

local MAX_CACHED, MAX_BYTES = 500, 4 * 1024 * 1024

-- Clients load a script before they run it, also one that deletes. So SCRIPT LOAD passes at the
-- size limit while there are fewer scripts than this.
local MAX_EXEMPT = 100

local cache = {}

function cache.get(name) return loaded:get(name) or cached:get(name) end

local function append(name)
  local number = (queue:last() or 0) + 1
  queue:set(number, name)
  places:set(name, number)
  return number
end

-- renew moves a script to the end of the queue. Once after each new script is enough, so using a
-- fixed set of scripts writes nothing.
local function renew(name)
  local number = places:get(name)
  if number >= added:get() then return end
  queue:delete(number)
  append(name)
end

-- use is get for a command that runs the script.
function cache.use(name)
  local text = loaded:get(name)
  if text then return text end
  text = cached:get(name)
  if text then renew(name) end
  return text
end

-- keep is called by EVAL.
function cache.keep(text)
  local name = sha1(text)
  if loaded:has(name) then return end
  if cached:has(name) then return renew(name) end
  local total = (bytes:get() or 0) + #text
  while cached:len() >= MAX_CACHED or total > MAX_BYTES and cached:len() > 0 do
    local number, oldest = queue:first()
    total = total - #cached:get(oldest)
    cached:delete(oldest)
    queue:delete(number)
    places:delete(oldest)
  end
  cached:set(name, text)
  added:set(append(name))
  bytes:set(total)
end

local function store(name, text) loaded:set(name, text) end

-- load returns the name of a script.
function cache.load(text)
  local name = sha1(text)
  if loaded:has(name) then return name end
  if loaded:len() < MAX_EXEMPT then exempt(store, name, text) else store(name, text) end
  return name
end

local function forget_places()
  places:remove { all = true }
  added:delete()
end

-- find_places takes over from version 4, which dropped scripts in the order of the queue alone.
function cache.find_places()
  forget_places()
  for number, name in queue:pairs() do
    places:set(name, number)
    added:set(number)
  end
end

function cache.flush()
  forget_places()
  for _, map in ipairs { loaded, cached, queue } do map:remove { all = true } end
  bytes:delete()
end

return cache
