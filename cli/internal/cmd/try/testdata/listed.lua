return {
  name = "shop", version = 8, commands = { c = function() end },
  migrations = {
    { name = "start", since = 7 }, "cents@91be07a4c2d3", { name = "carts", discards = { "carts" } },
  },
}
