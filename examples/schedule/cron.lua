-- cron: the times of an expression of five fields, in UTC: minute, hour, day, month, day of the week.
-- A field is *, a number, a range a-b, either with a step /n, or a list of such. Sunday is 0 or 7.
-- As in cron, a day matches if either of its two fields does, unless one of them begins with *.

local MINUTE, DAY = 60000, 86400000
local fields = { { "minute", 0, 59 }, { "hour", 0, 23 }, { "day", 1, 31 }, { "month", 1, 12 }, { "weekday", 0, 7 } }

-- Returns the set of the numbers of a field.
local function parse_field(text, name, least, most)
  local set = {}
  for part in (text .. ","):gmatch("([^,]*),") do
    local range, step = part:match("^(.-)/(%d+)$")
    range = range or part
    local lo, hi = range:match("^(%d+)%-(%d+)$")
    if range == "*" then
      lo, hi = least, most
    elseif not lo then
      lo = range:match("^%d+$")
      hi = step and most or lo
    end
    lo, hi, step = tonumber(lo or ""), tonumber(hi or ""), tonumber(step or 1)
    if not lo or lo < least or hi > most or lo > hi or step < 1 then
      fail("bad_schedule", ("the %s is '%s', want numbers from %d to %d"):format(name, part, least, most))
    end
    for n = lo, hi, step do set[n] = true end
  end
  return set
end

local function parse(expression)
  local texts = { expression:match("^%s*(%S+)%s+(%S+)%s+(%S+)%s+(%S+)%s+(%S+)%s*$") }
  if #texts ~= 5 then fail("bad_schedule", "want five fields: minute, hour, day, month, weekday") end
  local sets = { either = texts[3]:sub(1, 1) ~= "*" and texts[5]:sub(1, 1) ~= "*" }
  for i, f in ipairs(fields) do sets[f[1]] = parse_field(texts[i], f[1], f[2], f[3]) end
  sets.weekday[0] = sets.weekday[0] or sets.weekday[7]
  return sets
end

-- Returns the month and the day of a day since 1970. Its years begin in March, so leap days come last.
local function date(days)
  local in_era = (days + 719468) % 146097
  local year = math.floor((in_era - math.floor(in_era / 1460) + math.floor(in_era / 36524) - math.floor(in_era / 146096)) / 365)
  local in_year = in_era - (365 * year + math.floor(year / 4) - math.floor(year / 100))
  local month = math.floor((5 * in_year + 2) / 153)
  return (month + 2) % 12 + 1, in_year - math.floor((153 * month + 2) / 5) + 1
end

local function has_day(sets, days)
  local month, day = date(days)
  local by_date, by_week = sets.day[day], sets.weekday[(days + 4) % 7]
  return sets.month[month] and (by_date and by_week or sets.either and (by_date or by_week))
end

local cron = {}

--- Returns the first time of an expression after `ms`. Both count as ctx.time() does.
function cron.next(expression, ms)
  local sets, today = parse(expression), math.floor(ms / DAY)
  for days = today, today + 8 * 366 do -- 29 February comes within eight years
    if has_day(sets, days) then
      for minute = 0, 1439 do
        local at = days * DAY + minute * MINUTE
        if at > ms and sets.hour[math.floor(minute / 60)] and sets.minute[minute % 60] then return at end
      end
    end
  end
  fail("bad_schedule", "no such day comes within eight years")
end

return cron
