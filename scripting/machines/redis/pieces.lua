-- Long strings that are changed in parts, as by SETBIT and APPEND. A map has their pieces by number,
-- from 0, so that a write copies only those that it touches. Zeros stand for what a piece lacks at
-- its end, and for a missing piece. The last piece ends where the string does.

local SIZE = 2048
local floor, min, max, rep = math.floor, math.min, math.max, string.rep

local pieces = { FROM = 4 * SIZE } -- the length from which a write in parts splits a string
pieces.are_used = state.uncounted(state.value("has_pieces")) -- then there is no rollback

function pieces.length(map)
  local n, last = map:last()
  return n and n * SIZE + #last or 0
end

-- read returns the bytes from an offset up to before another, which is within the string.
function pieces.read(map, from, to)
  local parts = {}
  for n = floor(from / SIZE), floor((to - 1) / SIZE) do
    local piece, stop = map:get(n) or "", min(to - n * SIZE, SIZE)
    if #piece < stop then piece = piece .. rep("\0", stop - #piece) end
    parts[#parts + 1] = piece:sub(max(from - n * SIZE, 0) + 1, stop)
  end
  return parts[2] and table.concat(parts) or parts[1] or ""
end

-- splice returns a text with a part at an offset, which may be behind its end.
function pieces.splice(text, offset, part)
  if #text < offset then return text .. rep("\0", offset - #text) .. part end
  return text:sub(1, offset) .. part .. text:sub(offset + #part + 1)
end

function pieces.write(map, offset, part)
  for n = floor(offset / SIZE), floor((offset + #part - 1) / SIZE) do
    local at = n * SIZE - offset -- where the piece begins in the part
    map:set(n, pieces.splice(map:get(n) or "", max(-at, 0), part:sub(max(at, 0) + 1, at + SIZE)))
  end
end

return pieces
