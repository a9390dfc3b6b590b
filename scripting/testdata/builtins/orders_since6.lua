scores:set_all({ann = 30, bo = 10, cy = 20, dee = 20})      --:
scores:range{by = "value"}                                  --: {{"bo", 10}, {"cy", 20}, {"dee", 20}, {"ann", 30}}
scores:range{by = "value", reverse = true, limit = 2}       --: {{"ann", 30}, {"dee", 20}}
scores:keys{by = "value", reverse = true, skip = 1, limit = 2} --: {"dee", "cy"}
scores:keys{by = "value", from = 20}                        --: {"cy", "dee", "ann"}
scores:keys{by = "value", from = 20, to = 20}               --: {"cy", "dee"}
scores:keys{by = "value", from = 20, open = "from"}         --: {"ann"}
scores:keys{by = "value", to = 20, open = "to"}             --: {"bo"}
scores:keys{by = "value", from = 10, to = 30, open = "both"} --: {"cy", "dee"}
scores:keys{by = "value", from = 30, to = 10}               --: {}
scores:keys{by = "value", from = "text"}                    --: {}
scores:keys{from = "b", to = "cy"}, scores:keys{by = "key", reverse = true} --: {"bo", "cy"}, {"dee", "cy", "bo", "ann"}
scores:keys{from = "bo", to = "cy", open = "both"}          --: {}
scores:count{}, scores:count{by = "value", from = 15}       --: 4, 3
scores:count{by = "value", skip = 3}, scores:count{limit = 2} --: 1, 2
scores:rank("ann"), scores:rank("ann", {by = "value"})      --: 1, 4
scores:rank("ann", {by = "value", reverse = true})          --: 1
scores:rank("dee", {reverse = true}), scores:rank("eve")    --: 1, nil
scores:rank("eve", {by = "value"})                          --: nil
scores:at(1), scores:at(4), scores:at(5)                    --: "ann", "dee", nil
scores:at(1, {by = "value"})                                --: "bo", 10
scores:at(2, {by = "value", reverse = true})                --: "dee", 20
scores:at(5, {reverse = true})                              --: nil
kv:count{}, kv:at(1), kv:rank(1)                            --: 0, nil, nil

scores:set("ann", 5) scores:delete("cy")
scores:keys{by = "value"}                                   --: {"ann", "bo", "dee"}
(pcall(function() scores:set("bo", 99) scores:remove{skip = 0} error("no") end)) --: false
scores:keys{by = "value"}                                   --: {"ann", "bo", "dee"}
scores:remove{by = "value", from = 10, limit = 1}           --: 1
scores:keys{by = "value"}                                   --: {"ann", "dee"}
scores:remove{reverse = true, limit = 1}, scores:len()      --: 1, 1
scores:set("t", true) scores:set("s", "text") scores:set("l", ("x"):rep(5000))
scores:keys{by = "value"}, scores:len()                     --: {"ann", "s"}, 4
scores:rank("t", {by = "value"}), scores:remove{skip = 0}           --: nil, 4

people:set("ann", {age = 40}) people:set("bo", {age = 30, x = {1, {2}}}) people:set("cy", {1, 2}) people:set("dee", 20)
people:keys{by = "age"}, people:len()                       --: {"bo", "ann"}, 4
people:at(1, {by = "age"})                                  --: "bo", {["age"] = 30, ["x"] = {1, {2}}}

scores:range({by = "score"})                                --: error: range: the map 'scores' is not ordered by 'score'; declare it as state.map("scores", {order = "value"})
kv:keys{by = "value"}                                       --: error: keys: the map 'kv' is not ordered by 'value'
scores:range{form = 1}                                      --: error: range has no option 'form'; there is by, from, to, open, skip, limit, reverse
scores:count(1), scores:count()                             --: error: count takes a table like {by = ...}, not number
scores:remove()                                             --: error: remove takes a table like {by = ...}, not nil
scores:range{open = "left"}                                 --: error: range: open must be "from", "to" or "both"
scores:range{skip = -1}                                     --: error: range: skip must be an integer from 0 on, not -1
scores:range{limit = "x"}                                   --: error: range: limit must be an integer from 0 on, not x
scores:range{reverse = 1}                                   --: error: range: reverse must be true or false, not number
scores:range{by = "value", from = true}                     --: error: an order by value has numbers, and strings of at most 4096 bytes; from and to must be such, not boolean
scores:range{from = true}                                   --: error: a key must be a string or an integer, not boolean
scores:at(0)                                                --: error: at: a place is an integer from 1 on, not 0; reverse = true counts from the end
scores:at("a")                                              --: error: at: a place is an integer from 1 on, not a
scores:rank("a", {limits = 1})                              --: error: rank has no option 'limits'; there is by ... reverse
scores:rank({})                                             --: error: a key must be a string or an integer, not table
