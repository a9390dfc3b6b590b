-- Changes between versions. Version 1 had database 0 alone, and a row for each element. Those forms
-- are still in use, so only the keys that begin with names.MARK have to move. Version 2 had the same
-- keys as this one, and no tickets for blocked clients. Version 3 kept the scripts of EVAL for ever.
-- Version 4 dropped the oldest of them, used or not. Version 5 had no strings in pieces.

local blocking, cache, names = require "blocking", require "cache", require "names"
local pieces, rows = require "pieces", names.rows

local function rename_marked()
  local marked = rows:keys(names.MARK)
  for i, key in ipairs(marked) do rows:rename(key, i) end -- a new name may be an old one
  for i, key in ipairs(marked) do
    local name = names.of(key)
    rows:rename(i, name)
    names.label(name, key)
  end
end

local function refuse_pieces()
  if pieces.are_used:get() then fail("refused", "version 5 cannot read the strings that are now stored in pieces") end
end

-- A rollback that skipped its function may have left tickets, and places in the cache.
return {
  { name = "start", since = 1 },
  { name = "databases", since = 2, migrate = rename_marked, rollback = false,
    discards = { "keys", "fields", "items", "members", "scores" } },
  { name = "tickets", since = 3, migrate = blocking.clear, rollback = false,
    discards = {
      "blocked", "blocked_expiry", "blocked_holders", "blocked_late", "blocked_places",
      "blocked_readers", "blocked_ready", "blocked_replies", "blocked_timer", "@timers",
      -- What the tickets have taken goes back.
      "keys", "items", "scores", "texts", "stream_consumers", "stream_groups", "stream_pending",
      "deletions", "flushed", "due", "due_since", "due_timer", "sums",
    } },
  { name = "cache", since = 5, migrate = cache.find_places, rollback = false,
    discards = { "cached_added", "cached_places" } },
  { name = "pieces", migrate = function() end, rollback = refuse_pieces },
}
