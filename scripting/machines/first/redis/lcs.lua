-- LCS: the longest common subsequence of two strings.

local db, parse = require "db", require "parse"

local OPTIONS = { len = 0, idx = 0, minmatchlen = 1, withmatchlen = 0 }

-- lengths returns t, where t[i][j] is the length for the first i bytes of a and j bytes of b.
local function lengths(a, b)
  local t = {}
  for i = 0, #a do
    local row, above, byte = { [0] = 0 }, t[i - 1], a:byte(i)
    for j = 1, #b do
      row[j] = i == 0 and 0 or byte == b:byte(j) and above[j - 1] + 1
        or math.max(above[j], row[j - 1])
    end
    t[i] = row
  end
  return t
end

-- runs returns the contiguous parts, the last one first: {{from, to} in a, the same in b, length}.
local function runs(a, b, t)
  local found, i, j = {}, #a, #b
  while i > 0 and j > 0 do
    local n = 0
    while n < i and n < j and a:byte(i - n) == b:byte(j - n) do n = n + 1 end
    if n > 0 then
      found[#found + 1] = { { i - n, i - 1 }, { j - n, j - 1 }, n }
      i, j = i - n, j - n
    elseif t[i - 1][j] > t[i][j - 1] then
      i = i - 1
    else
      j = j - 1
    end
  end
  return found
end

function db.queries.lcs(key1, key2, ...)
  local a, b, options = db.get(key1) or "", db.get(key2) or "", parse.options({ ... }, OPTIONS)
  if options.len and options.idx then
    fail("err", "If you want both the length and indexes, please just use IDX.")
  end
  local least, common, matches = parse.integer(options.minmatchlen or "0"), "", {}
  for _, run in ipairs(runs(a, b, lengths(a, b))) do
    common = a:sub(run[1][1] + 1, run[1][2] + 1) .. common
    if run[3] >= least then
      matches[#matches + 1] = options.withmatchlen and run or { run[1], run[2] }
    end
  end
  if options.idx then return { map = { { "matches", matches }, { "len", #common } } } end
  return options.len and #common or common
end
