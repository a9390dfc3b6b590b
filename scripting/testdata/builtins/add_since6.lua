kv:add("n", 2), kv:add("n", 3), kv:get("n")                 --: 2, 5, 5
kv:add("n", -7.5), kv:add("n", "0.5")                       --: -2.5, -2
kv:set("n", 0.1)
kv:add("n", 0.2) == 0.3                                     --: true
kv:set("n", 2^53 - 2)                                       --:
kv:add("n", 1), kv:get("n") == 2^53                         --: 9007199254740991, false
kv:add("n", 1)                                              --: error: add 1 to 'n': overflow: from 2^53 on a number loses count; keep it as text
kv:set("n", 1e-300)
kv:add("n", 1e-300) == 2e-300                               --: true --7: error: at most 17 digits
kv:set("t", "9007199254740993")                             --:
kv:add("t", 2), kv:add("t", "-1"), kv:get("t")              --: "9007199254740995", "9007199254740994", "9007199254740994"
kv:set("t", "9223372036854775806")                          --:
kv:add("t", 1)                                              --: "9223372036854775807"
kv:add("t", 1)                                              --: error: add 1 to 't': overflow: the sum is not within 64 bits
kv:get("t")                                                 --: "9223372036854775807"
kv:set("t", "0.1")
kv:add("t", 0.2), kv:add("t", "0.70")                       --: "0.3", "1"
kv:set("t", "5.0e3")
kv:add("t", "200")                                          --: "5200"
kv:add("new", "007"), kv:add("new", -7.25)                  --: "7", "-0.25"
kv:set("t", "ten")                                          --:
kv:add("t", 1)                                              --: error: add 1 to 't': not a decimal number with at most 17 digits behind the point
kv:set("t", {})                                             --:
kv:add("t", 1)                                              --: error: add: the value of 't' is a table, not a number or decimal text
kv:add("n")                                                 --: error: add: what is added must be a number, or decimal text, not nil
kv:add("n", "")                                             --: error: not a decimal number
kv:add("x", 1/0)                                            --: error: overflow
scores:add("ann", 5), scores:add("bo", 3)                   --: 5, 3
scores:add("bo", 3)                                         --: 6
scores:keys{by = "value"}                                   --: {"ann", "bo"}

kv:set("n", 1e14) kv:set("m", 1e8)
kv:add("n", 0.01) > 1e14                                      --: true --7: error: cannot hold all digits
kv:add("m", "0.000000001")                                    --: 100000000 --7: error: cannot hold all digits
kv:add("m", 0.25), kv:add("m", -0.25)                         --: 100000000.25, 100000000
