-- What lets a machine at its size limit be read and emptied. Before version 9 of the language, all
-- rows count and all growth is refused.
--
--   exempt(f, ...)   calls f, whose writes pass at the limit: those that consume
--   uncounted(c)     leaves a collection out of the size: records with a bound of their own
--   ALL              the options with which remove deletes every row; all = true needs version 13

return {
  exempt = state.exempt or function(f, ...) return f(...) end,
  uncounted = state.uncounted or function(collection) return collection end,
  has_scan_order = state.exempt ~= nil,
  has_remove_value = state.exempt ~= nil,
  ALL = { skip = 0 },
  MANY = 1000, -- elements from which a command deletes a range, and not one after the other
}
