cjson.encode({ b = 1, a = { 1, 2 }, [3] = true })   --: "{\34b\34:1,\34a\34:[1,2],\343\34:true}"
cjson.encode({ {}, cjson.null, 0.1 + 0.2, 2 ^ 60 }) --: "[{},null,0.3,1.1529215046068e+18]"
cjson.encode("/\127\n\200")                         --: "\34\92/\92u007f\92n\200\34"
cjson.encode({ [2] = 1 })                           --: "[null,1]"
cjson.encode({ [11] = 1 })                          --: error: excessively sparse array
cjson.encode({ [11] = 1 }, { sparse_convert = true }) --: "{\3411\34:1}"
cjson.encode(1 / 0)                                 --: error: must not be NaN or Inf
cjson.encode(-1 / 0, { invalid_numbers = true })    --: "-inf"
cjson.encode(0 / 0, { invalid_numbers = "null" })   --: "null"
cjson.encode(1 / 3, { precision = 3 })              --: "0.333"
cjson.encode(1, { precision = 0 / 0 })              --: error: precision must be a number from 1 to 14
cjson.encode({ { 1 } }, { max_depth = 1 })          --: error: excessive nesting (2)
cjson.encode({ [true] = 1 })                        --: error: table key must be a number or string
cjson.encode(type)                                  --: error: Cannot serialise function
cjson.decode('{"a": null}').a == json.null          --: true
cjson.decode('{"a": 1, "a": [0x10, +1, -inf]}')     --: {["a"] = {16, 1, -inf}}
cjson.decode("1234567890123456789") > 2 ^ 60        --: true
cjson.decode('"\\ud83d\\ude00\\u0041\\t"')          --: "\240\159\152\128A\9"
cjson.decode('"\\ud83d"')                           --: error: invalid unicode escape code at character 2
cjson.decode('"ab')                                 --: error: unexpected end of string at character 4
cjson.decode("[1,]")                                --: error: Expected value but found T_ARR_END at character 4
cjson.decode("1 2")                                 --: error: Expected the end but found T_NUMBER
cjson.decode("01", { invalid_numbers = false })     --: error: invalid number
cjson.decode(("["):rep(1001))                       --: error: too many nested data structures (1001)

cmsgpack.pack(1, nil, "a", {}, 1.5, type)           --: "\1\192\161a\144\202?\192\0\0\192"
cmsgpack.pack({ [2] = -1 }, 0 / 0)                  --: "\129\2\255\203\127\248\0\0\0\0\0\0"
cmsgpack.pack()                                     --: error: needs input
cmsgpack.unpack("\1\192\146\192\2")                 --: 1, nil, {[2] = 2}
cmsgpack.unpack("\146\1")                           --: error: Missing bytes in input
cmsgpack.unpack("\193")                             --: error: Bad data format in input
cmsgpack.unpack("\129\192\1")                       --: error: table index is nil
cmsgpack.unpack(("\145"):rep(1001) .. "\1")         --: error: more than 1000 tables
cmsgpack.unpack(("\1"):rep(9000))                   --: error: more than 8000 results
cmsgpack.unpack_one("\1\2", 1)                      --: -1, 2
cmsgpack.unpack_one("\1", 2)                        --: error: greater than input length 1
cmsgpack.unpack_limit("\1\2\3", 2)                  --: 2, 1, 2

struct.pack(">Hb<i3sc2", 258, -1, -2, "a", "bcd")   --: "\1\2\255\254\255\255a\0bc"
struct.pack("!4bi", 1, 2)                           --: "\1\0\0\0\2\0\0\0"
struct.pack(">f", 0 / 0)                            --: "\127\192\0\0"
struct.pack("l", 1 / 0)                             --: error: no integer representation
struct.pack("c3", "ab")                             --: error: string too short
struct.pack("q", 1)                                 --: error: invalid format option 'q'
struct.unpack(">hBc0s", "\255\254\2abc\0")          --: -2, "ab", "c", 8
struct.unpack("d", struct.pack("xd", 0.1), 2)       --: 0.1, 10
struct.unpack("i", "abc")                           --: error: data string too short
struct.unpack("bc0", "\255a")                       --: error: data string too short
struct.unpack("", "", 0)                            --: error: offset must be 1 or greater
struct.size("!bdc3")                                --: 19
struct.size("!bqZ7h")                               --: 4
struct.size("b?")                                   --: error: invalid format option
struct.pack("q", 1)                                 --: error: invalid format option
struct.size("s")                                    --: error: has no fixed size

(wait({ "topic" }, 10, { "a", 1 }))                 --: nil
wait({ "topic" }, 10, { type })                     --: error: the arguments: a function cannot be stored
