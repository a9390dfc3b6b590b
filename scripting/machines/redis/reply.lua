-- Results. Strings, integers, nil and arrays are replies as they are; true and false are 1 and 0.
-- Other replies are tables with one field, which the API writes as RESP 2 or 3 requires:
--
--   {ok = "OK"}, {err = "ERR why"}    a status, an error
--   {integer = "9007199254740993"}    an integer that Lua cannot hold
--   {double = 1.5}                    a score
--   {set = {a, b}}                    a set
--   {map = {{a, 1}, {b, 2}}}          a map; a flat array in RESP 2
--   {pairs = {{a, 1}, {b, 2}}}        an array of pairs; flat in RESP 2
--   {keyed = {{a, 1}, {b, 2}}}        a map; an array of pairs in RESP 2
--   {no_array = true}                 the null array
--   {subscribers = channel}           the number of subscribers, which the node of the client counts

local reply = { OK = { ok = "OK" }, NO_ARRAY = { no_array = true } }

-- column returns element i of each row.
function reply.column(rows, i)
  local list = {}
  for n, row in ipairs(rows) do list[n] = row[i] end
  return list
end

-- doubles marks the scores in rows of {member, score}, and returns the rows.
function reply.doubles(rows)
  for _, row in ipairs(rows) do row[2] = { double = row[2] } end
  return rows
end

-- members returns rows of a sorted set, with or without their scores.
function reply.members(rows, with_scores)
  return with_scores and { pairs = reply.doubles(rows) } or reply.column(rows, 1)
end

-- score returns a number as Redis writes it.
function reply.score(x)
  return math.abs(x) == math.huge and tostring(x) or string.format("%.17g", x)
end

return reply
