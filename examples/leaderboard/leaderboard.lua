-- leaderboard: the best score of each player. The map has a second order, by the field score, so the
-- top, a rank and the neighbours of a player are as fast with a million players as with ten.

---@class Player
---@field score number
---@field at tidelock.Time

---@type tidelock.Map<Player>
local players = state.map("players", { order = "score" }) -- by name

local best = { by = "score", reverse = true }

return {
  name = "leaderboard",
  version = 1,

  commands = {
    -- Keeps the better score of the player, and returns the rank.
    submit = function(name, score)
      if type(score) ~= "number" then fail("bad_score", "a score is a number") end
      local old = players:get(name)
      if not old or score > old.score then
        players:set(name, { score = score, at = ctx.time() })
      end
      return players:rank(name, best)
    end,

    -- Removes all players with a lower score, and returns their number.
    prune = function(score)
      if type(score) ~= "number" then fail("bad_score", "a score is a number") end
      return players:remove { by = "score", to = score, open = "to" }
    end,
  },

  queries = {
    top = function(n, skip)
      return players:range { by = "score", reverse = true, limit = n or 10, skip = skip or 0 }
    end,

    rank = function(name) return players:rank(name, best) end,

    -- The names of a player and of up to two on either side.
    around = function(name)
      local rank = players:rank(name, best)
      if not rank then fail("unknown", "there is no player " .. tostring(name)) end
      local skip = math.max(0, rank - 3)
      return players:keys { by = "score", reverse = true, skip = skip, limit = rank + 2 - skip }
    end,

    between = function(low, high)
      return players:count { by = "score", from = low, to = high }
    end,
  },

  invariant = function()
    local last = math.huge
    for _, row in ipairs(players:range { by = "score", reverse = true }) do
      assert(row[2].score <= last, row[1] .. " is out of order")
      last = row[2].score
    end
    assert(players:count { by = "score" } == players:len(), "a player has no rank")
  end,
}
