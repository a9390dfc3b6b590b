-- Arguments, which are all strings. The errors are those of Redis.

local parse = {}

function parse.syntax_error() fail("err", "syntax error") end

function parse.wrong_count(command)
  fail("err", "wrong number of arguments for '" .. command .. "' command")
end

-- integer reads an integer of 64 bits. Beyond 2^53 the result is rounded.
function parse.integer(text, message)
  local n = tonumber(text)
  if n and #text < 16 and n % 1 == 0 and n > -1e15 and n < 1e15 and tostring(n) == text then
    return n
  end
  local sign, digits = text:match("^(%-?)([1-9]%d*)$")
  local most = sign == "" and "9223372036854775807" or "9223372036854775808"
  if digits and (#digits < #most or #digits == #most and digits <= most) then return n end
  fail("err", message or "value is not an integer or out of range")
end

-- count reads a number of elements, which is at least `least`.
function parse.count(text, least, message)
  message = message or "value is out of range, must be positive"
  local n = parse.integer(text, message)
  if n < least then fail("err", message) end
  return math.min(n, 2 ^ 53)
end

function parse.float(text, message)
  local x = tonumber(text)
  if x and x - x == 0 and text:byte(1) > 32 and text:byte(-1) > 32 then return x end
  local sign, word = text:lower():match("^([+-]?)(%a+)$")
  if word == "inf" or word == "infinity" then return sign == "-" and -math.huge or math.huge end
  fail("err", message or "value is not a valid float")
end

-- choice returns what a table has for a word in either case.
function parse.choice(word, choices)
  local chosen = choices[(word or ""):lower()]
  if chosen == nil then parse.syntax_error() end
  return chosen
end

-- options reads the words of args from a place on. `known` says how many values follow each word.
-- For a word without values the result has true, for one with several a list.
function parse.options(args, known, from)
  local options, i = {}, from or 1
  while args[i] do
    local word = args[i]:lower()
    local n = known[word]
    if not n or i + n > #args then parse.syntax_error() end
    options[word] = n == 0 or n == 1 and args[i + 1] or { unpack(args, i + 1, i + n) }
    i = i + n + 1
  end
  return options
end

-- optional returns the only optional argument, or nil.
function parse.optional(argument, extra)
  if extra then parse.syntax_error() end
  return argument
end

-- head returns the first n of args.
function parse.head(args, n)
  if n > #args then parse.syntax_error() end
  local list = {}
  for i = 1, n do list[i] = args[i] end
  return list
end

-- span returns {skip, limit} for the elements start to stop of n. Negative ones count from the end.
function parse.span(start, stop, n)
  start, stop = parse.integer(start), parse.integer(stop)
  if start < 0 then start = math.max(n + start, 0) end
  if stop < 0 then stop = n + stop end
  return { skip = math.min(start, n), limit = math.max(math.min(stop, n - 1) - start + 1, 0) }
end

-- deadline returns a time in milliseconds. The unit is an option of SET: ex, px, exat or pxat.
function parse.deadline(command, unit, text, may_be_negative)
  local n = parse.integer(text)
  local ms = (unit == "ex" or unit == "exat") and n * 1000 or n
  local at = (unit == "ex" or unit == "px") and ms + ctx.time() or ms
  if at >= 2 ^ 63 or ms <= -2 ^ 63 or n <= 0 and not may_be_negative then
    fail("err", "invalid expire time in '" .. command .. "' command")
  end
  return math.max(0, math.min(at, 2 ^ 53))
end

return parse
