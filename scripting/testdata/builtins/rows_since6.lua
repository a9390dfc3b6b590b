fields:of("a")                                              --: error: of: 'owners' has no row 'a'; set it first
owners:set("a", "hash") owners:set("b", "hash")
fields:of("a"):set("x", 1) fields:of("a"):set("y", 2) fields:of("b"):set("x", 3)
fields:of("a"):get("x"), fields:of("b"):get("x")            --: 1, 3
fields:of("a"):len(), fields:of("b"):len()                  --: 2, 1
fields:of("a"):range()                                      --: {{"x", 1}, {"y", 2}}
fields:of("a"):keys("y"), fields:of("a"):keys(nil, "y")     --: {"y"}, {"x"}
fields:of("a"):first()                                      --: "x", 1
fields:of("a"):last()                                       --: "y", 2
fields:of("b"):last()                                       --: "x", 3
fields:of("a"):keys{by = "value", reverse = true}           --: {"y", "x"}
fields:of("a"):count{by = "value", from = 2}                --: 1
fields:of("b"):count{}, fields:of("b"):rank("x")            --: 1, 1
fields:of("a"):rank("y", {by = "value"}), fields:of("a"):rank("y", {by = "value", reverse = true}) --: 2, 1
fields:of("a"):at(2)                                        --: "y", 2
fields:of("b"):at(2), fields:of("a"):at(3, {reverse = true}) --: nil, nil
fields:of("a"):scan(0)                                      --: {{"x", 1}, {"y", 2}}, 0
fields:of("a"):add("x", 5), fields:of("a"):has("y")         --: 6, true

local n = 0
for k, v in fields:of("a"):pairs() do n = n + v end
n                                                           --: 8
owners:rename("a", "b"), owners:rename("a", "c")            --: true, false
fields:of("b"):range(), owners:len()                        --: {{"x", 6}, {"y", 2}}, 1
owners:rename("b", "b"), fields:of("b"):len()               --: true, 2
owners:set("b", "other")
fields:of("b"):len()                                        --: 2

local b = fields:of("b")
owners:delete("b")
b:get("x")                                                  --: error: the row that this map was within has gone; call of again
b:set("x", 1)                                               --: error: the row that this map was within has gone
owners:set("b", "new")
b:get("x")                                                  --: error: the row that this map was within has gone
fields:of("b"):len(), fields:of("b"):get("x")               --: 0, nil
fields:of("b"):first(), fields:of("b"):last()               --: nil, nil
fields:of("b"):remove{skip = 0}, fields:of("b"):keys()              --: 0, {}
fields:of("b"):set_all{p = 1, q = 2}
fields:of("b"):remove{limit = 1}, fields:of("b"):keys()     --: 1, {"q"}
owners:changed("b") == ctx.index()                          --: true

fields:get("x")                                             --: error: 'fields' has a map for each row of 'owners'; fields:of(key) is the one of a row
fields:len()                                                --: error: 'fields' has a map for each row of 'owners'
kv:of("a")                                                  --: error: of: 'kv' is a map of its own; declare it as state.map("kv", {of = owner})
fields.of("a")                                              --: error: call methods with a colon
