-- flags: features that are on for a share of the users. Changes are emitted on the topic "flag".

local flags = state.map("flags") -- from name to percent

-- Returns a number from 0 to 99. It depends on the flag, so that not always the same users are first.
local function bucket(name, user)
  local text, hash = user .. "/" .. name, 0
  for i = 1, #text do hash = (hash + text:byte(i)) * 48271 % 2147483647 end
  return hash % 100
end

local function change(name, percent)
  if flags:get(name) == percent then return end
  if percent then flags:set(name, percent) else flags:delete(name) end
  emit("flag", { name = name, percent = percent })
end

return {
  name = "flags",
  version = 1,

  commands = {
    --- Turns a feature on for a share of the users. Those who have it keep it when the share rises.
    ---@param name string
    ---@param percent integer from 0 to 100
    set = function(name, percent)
      if percent < 0 or percent > 100 then fail("bad_percent", "a share is from 0 to 100") end
      change(name, percent)
    end,

    --- Removes a flag, which is then off for all.
    ---@param name string
    remove = function(name) change(name, nil) end,
  },

  queries = {
    --- Reports whether a user has a feature.
    ---@param name string
    ---@param user string
    ---@return boolean
    enabled = function(name, user) return bucket(name, user) < (flags:get(name) or 0) end,

    --- Returns all flags as pairs of name and percent.
    list = function() return flags:range() end,
  },

  invariant = function()
    for name, percent in flags:pairs() do assert(percent >= 0 and percent <= 100, name) end
  end,
}
