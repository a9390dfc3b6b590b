---@type tidelock.Tests
return {
  tests = {
    ["buying reduces the stock"] = function(t)
      t.call("restock", "tea", 5)
      t.equal(t.call("buy", "tea"), 4)
      t.equal(t.query("left", "tea"), 4)
    end,

    ["a refused purchase changes nothing"] = function(t)
      t.call("restock", "tea", 5)
      t.fails("sold_out", "buy", "tea", 6)
      t.fails("bad_count", "buy", "tea", -1)
      t.fails("bad_arguments", "buy", "tea", "two")
      t.equal(t.query("left", "tea"), 5)
    end,
  },

  -- Returns a random call, for test --random, sim, profile, and load in dev.
  workload = function(random)
    return { random { "restock", "buy", "buy" }, random { "tea", "rice", "salt" }, random(9) }
  end,
}
