-- HMAC-SHA-256 as a script without the library crypto would have it.
local band, bxor, bnot, ror, rshift, tobit = bit.band, bit.bxor, bit.bnot, bit.ror, bit.rshift, bit.tobit

-- The constants are the first 32 bits of the fractions of roots of the first primes.
local initial, rounds, candidate = {}, {}, 1
while #rounds < 64 do
  candidate = candidate + 1
  local divisor = 2
  while candidate % divisor ~= 0 do divisor = divisor + 1 end
  if divisor == candidate then
    rounds[#rounds + 1] = tobit(math.floor(candidate ^ (1 / 3) % 1 * 2 ^ 32))
    if #initial < 8 then initial[#initial + 1] = tobit(math.floor(math.sqrt(candidate) % 1 * 2 ^ 32)) end
  end
end

local function word(n)
  return string.char(rshift(n, 24), band(rshift(n, 16), 255), band(rshift(n, 8), 255), band(n, 255))
end

local function sha256(s)
  s = s .. "\128" .. ("\0"):rep((55 - #s) % 64 + 4) .. word(#s * 8)
  local sum, w = { unpack(initial) }, {}
  for block = 0, #s - 1, 64 do
    for i = 1, 16 do
      local a, b, c, d = s:byte(block + 4 * i - 3, block + 4 * i)
      w[i] = ((a * 256 + b) * 256 + c) * 256 + d
    end
    for i = 17, 64 do
      local x, y = w[i - 15], w[i - 2]
      w[i] = tobit(w[i - 16] + bxor(ror(x, 7), ror(x, 18), rshift(x, 3))
        + w[i - 7] + bxor(ror(y, 17), ror(y, 19), rshift(y, 10)))
    end
    local a, b, c, d, e, f, g, h = unpack(sum)
    for i = 1, 64 do
      local x = h + bxor(ror(e, 6), ror(e, 11), ror(e, 25)) + bxor(band(e, f), band(bnot(e), g)) + rounds[i] + w[i]
      local y = bxor(ror(a, 2), ror(a, 13), ror(a, 22)) + bxor(band(a, bxor(b, c)), band(b, c))
      h, g, f, e, d, c, b, a = g, f, e, tobit(d + x), c, b, a, tobit(x + y)
    end
    for i, n in ipairs { a, b, c, d, e, f, g, h } do sum[i] = tobit(sum[i] + n) end
  end
  for i = 1, 8 do sum[i] = word(sum[i]) end
  return table.concat(sum)
end

-- The key has at most 64 bytes.
local function hmac(key, s)
  local inner, outer = {}, {}
  for i = 1, 64 do
    local byte = key:byte(i) or 0
    inner[i], outer[i] = bxor(byte, 0x36), bxor(byte, 0x5c)
  end
  return sha256(string.char(unpack(outer)) .. sha256(string.char(unpack(inner)) .. s))
end
