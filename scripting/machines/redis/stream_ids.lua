-- The ids of entries of streams: two integers of 64 bits, which Lua's numbers cannot hold.
--
-- Within the script an id is a string that sorts as the id does: the digits of each integer, after
-- a letter for their number. 15-0 is "B15A0".

local MOST = "18446744073709551615"

local function new(ms, seq) return string.char(64 + #ms) .. ms .. string.char(64 + #seq) .. seq end

local ids = { new = new, MIN = new("0", "0"), MAX = new(MOST, MOST), MOST = MOST }

-- parts returns the digits of both integers.
function ids.parts(id)
  local n = id:byte() - 64
  return id:sub(2, n + 1), id:sub(n + 3)
end

-- text returns an id as clients write it.
function ids.text(id)
  local n = id:byte() - 64
  return id:sub(2, n + 1) .. "-" .. id:sub(n + 3)
end

-- digits returns an integer of 64 bits without leading zeros, or nil.
local function digits(text)
  local found = text:match("^%+?0*(%d+)$")
  return found and (#found < #MOST or #found == #MOST and found <= MOST) and found or nil
end

-- read returns the id that a text is, or nil. `seq` is the second integer if the text has none.
function ids.read(text, seq)
  if #text > 127 then return nil end
  local ms, rest = text:match("^([^-]*)%-(.*)$")
  if ms then ms, seq = digits(ms), digits(rest) else ms, seq = digits(text), seq or "0" end
  return ms and seq and new(ms, seq)
end

function ids.parse(text, seq)
  return ids.read(text, seq) or fail("err", "Invalid stream ID specified as stream command argument")
end

-- parse_all parses a list in place.
function ids.parse_all(list)
  for i, text in ipairs(list) do list[i] = ids.parse(text) end
  return list
end

-- parse_any also takes - and +.
function ids.parse_any(text, seq)
  return text == "-" and ids.MIN or text == "+" and ids.MAX or ids.parse(text, seq)
end

local function increment(n)
  if #n < 15 then return tostring(n + 1) end
  local head, digit, nines = ("0" .. n):match("^(.*)([0-8])(9*)$")
  return digits(head .. digit + 1 .. ("0"):rep(#nines))
end

-- after returns the next id, or nil for the greatest.
function ids.after(id)
  local ms, seq = ids.parts(id)
  if seq ~= MOST then return new(ms, increment(seq)) end
  return ms ~= MOST and new(increment(ms), "0") or nil
end

-- interval returns the options of a range from start to stop. After "(", an id is left out.
function ids.interval(start, stop)
  local after, before = start:match("^%((.+)"), stop:match("^%((.+)")
  local from = after and ids.after(ids.parse(after)) or not after and ids.parse_any(start)
  if not from then fail("err", "invalid start ID for the interval") end
  local to = before and ids.parse(before, MOST) or ids.parse_any(stop, MOST)
  if before and to == ids.MIN then fail("err", "invalid end ID for the interval") end
  return { from = from, to = to, open = before and "to" }
end

-- is_valid reports whether a value is an id.
function ids.is_valid(id) return type(id) == "string" and id ~= "" and ids.read(ids.text(id)) == id end

return ids
