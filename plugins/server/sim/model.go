package sim

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// registerModel is an operation on a register in its simplest form. Registers of the machines kv
// and registers are values under a key. Checkers compare the machines with the models.
//
// A model takes the value of the register, and returns the next value and the answer: an encoded
// value, or "!" and the code of a failure.
type registerModel func(was string, args []any) (now, told string)

// maxListLength is the limit of lists, as in machines/registers.lua.
const maxListLength = 16

// models holds the operations on registers. Their first argument is the key.
var models = map[string]registerModel{
	"get": func(was string, _ []any) (string, string) { return was, was },
	"put": func(_ string, args []any) (string, string) { return encoded(args[1]), encoded("OK") },
	"del": func(was string, _ []any) (string, string) {
		return encoded(nil), encoded(was != encoded(nil))
	},
	"cas": func(was string, args []any) (string, string) {
		if was != encoded(args[1]) {
			return was, "!conflict"
		}
		return encoded(args[2]), encoded("OK")
	},
	"incr": func(was string, args []any) (string, string) {
		n, _ := decoded(was).(float64)
		by, _ := decoded(encoded(args[1])).(float64)
		return encoded(n + by), encoded(n + by)
	},
	"append": func(was string, args []any) (string, string) {
		list, _ := decoded(was).([]any)
		list = append(list[:len(list):len(list)], args[1])
		list = list[max(0, len(list)-maxListLength):]
		return encoded(list), encoded(len(list))
	},
}

// arity is the number of arguments that a model uses.
var arity = map[string]int{"get": 1, "put": 2, "del": 1, "cas": 3, "incr": 2, "append": 2}

// nothing is the encoded value of an unset register.
const nothing = "\xc0"

func encoded(v any) string {
	data, err := value.FromAny(nil, v)
	if err != nil {
		return fmt.Sprintf("?%v", v)
	}
	return string(data)
}

// decoded returns a value in which all numbers are float64.
func decoded(s string) any {
	v, err := value.ToAny([]byte(s))
	if err != nil {
		return nil
	}
	switch n := v.(type) {
	case int64:
		return float64(n)
	case uint64:
		return float64(n)
	}
	return v
}

// call is a decoded operation on a register.
type call struct {
	name string
	key  string
	args []any
}

// parse decodes a call. ok is false if it is not an operation on a register.
func parse(data []byte) (c call, ok bool) {
	v, err := scripting.DecodeValue(data)
	all, _ := v.([]any)
	if err != nil || len(all) < 2 {
		return call{}, false
	}
	name, _ := all[0].(string)
	if n := arity[name]; n == 0 || len(all) < 1+n {
		return call{}, false
	}
	return call{name, encoded(all[1]), all[1:]}, true
}

func (c call) apply(was string) (now, told string) { return models[c.name](was, c.args) }
