-- Changes between versions. Version 1 had database 0 alone, and a row for each element. Those forms
-- are still in use, so only the keys that begin with names.MARK have to move. Version 2 had the same
-- keys as this one, and no tickets for blocked clients. Version 3 kept the scripts of EVAL for ever.
-- Version 4 dropped the oldest of them, used or not. Version 5 has the same data as this one.

local blocking, cache, names = require "blocking", require "cache", require "names"
local rows = names.rows

local versions = {}

function versions.migrate(from)
  if from >= 5 then return end
  if from < 3 then blocking.clear() end -- a rollback may have skipped its function
  cache.find_places()
  if from > 1 then return end
  local marked = rows:keys(names.MARK)
  for i, key in ipairs(marked) do rows:rename(key, i) end -- a new name may be an old one
  for i, key in ipairs(marked) do
    local name = names.of(key)
    rows:rename(i, name)
    names.label(name, key)
  end
end

function versions.rollback(to)
  if to < 5 then cache.forget_places() end
  if to < 4 then cache.hand_back() end
  if to < 3 then blocking.clear(true) end
  if to > 1 then return end
  for name, value in rows:pairs() do
    if name >= names.MARK or type(value) == "number" or type(value) == "table" and value[2] then
      fail("refused", "version 1 can take over only strings of database 0, and there are other keys")
    end
  end
end

return versions
