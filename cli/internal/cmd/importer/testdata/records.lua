-- Commands without annotations that store their arguments in the usual ways.
-- tidelock: unchecked arguments
local rows = state.map("rows")

return {
  name = "records", version = 1,
  commands = {
    clear = function() rows:remove { all = true } end,
    score = function(name, score) rows:set(name, { score = score }) end,
    person = function(id, name, age) rows:set(id, { name = name, age = age }) end,
    with_id = function(id, note, owner) rows:set(id, { id = id, note = note, owner = owner }) end,
    by_mail = function(name, mail) rows:set(mail, { name = name, mail = mail }) end,
    numbered = function(title, done) rows:set(rows:len() + 1, { title = title, done = done }) end,
    reading = function(key, value, unit) rows:set(key, { value = value, unit = unit }) end,
    counted = function(name, n) rows:set(name, { count = n }) end,
    save = function(id, doc) rows:set(id, doc) end,
    signed = function(id, doc, author) rows:set(id, doc) end,
    load = json.with_nulls(function(key, value, expires) rows:set(key, value) end),

    ---@param doc table
    required = function(id, doc, author) rows:set(id, doc) end,

    ---@param name string
    named = function(id, name, age) rows:set(id, { name = name, age = age }) end,

    ---@param id integer
    ---@param zip string
    typed = function(id, zip) rows:set(id, { zip = zip }) end,
  },
}
