-- glob(pattern) returns a function that reports whether a string matches a pattern of KEYS.

local function quote(c) return c == "\0" and "%z" or c:find("%p") and "%" .. c or c end

-- class translates the [set] that begins at i. It also returns the place of its end.
local function class(pattern, i)
  local negated, set = pattern:sub(i + 1, i + 1) == "^", ""
  i = i + (negated and 2 or 1)
  while i <= #pattern and pattern:sub(i, i) ~= "]" do
    if pattern:find("^\\.", i) then i = i + 1 end
    local a = pattern:byte(i)
    if pattern:find("^.%-.", i) then i = i + 2 end
    local b = pattern:byte(i)
    for byte = math.min(a, b), math.max(a, b) do set = set .. quote(string.char(byte)) end
    i = i + 1
  end
  if set == "" then return negated and "." or "[^%s%S]", i end
  return (negated and "[^" or "[") .. set .. "]", i
end

local find, sub = string.find, string.sub

-- simple returns the function for a pattern whose only special characters are stars at its ends.
local function simple(pattern)
  local before, literal, after = pattern:match("^(%**)([^*?[\\]*)(%**)$")
  if not literal then return nil end
  local n = #literal
  if n == 0 and before ~= "" then return function() return true end end
  if before == "" then
    if after == "" then return function(text) return text == literal end end
    return function(text) return sub(text, 1, n) == literal end
  end
  if after == "" then return function(text) return sub(text, -n) == literal end end
  return function(text) return find(text, literal, 1, true) ~= nil end
end

-- The parts between stars become patterns of Lua. Each has a fixed length, so its first match is
-- the best one, and no pattern takes exponential time.
return function(pattern)
  local matches = #pattern <= 256 and simple(pattern)
  if matches then return matches end
  local parts, part, i = {}, "^", 1
  while i <= #pattern do
    local c = pattern:sub(i, i)
    if c == "*" then
      parts[#parts + 1], part = part, ""
    elseif c == "[" then
      c, i = class(pattern, i)
      part = part .. c
    else
      if c == "\\" and i < #pattern then i = i + 1 end
      part = part .. (c == "?" and "." or quote(pattern:sub(i, i)))
    end
    i = i + 1
  end
  if part ~= "" then parts[#parts + 1] = part .. "$" end

  return function(text)
    local last, _ = 0, nil
    for n = 1, #parts do
      _, last = find(text, parts[n], last + 1)
      if not last then return false end
    end
    return true
  end
end
