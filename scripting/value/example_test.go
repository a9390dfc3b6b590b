package value_test

import (
	"fmt"
	"log"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// A machine reads a call, which is an array of a name and arguments, and encodes its result.
func Example() {
	call, err := value.FromAny(nil, []any{"add", 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, -100})
	if err != nil {
		log.Fatal(err)
	}
	r := value.NewReader(call)
	head, _ := r.Next()
	name, _ := r.Next()
	sum := 0.0
	for range head.Len - 1 {
		x, err := r.Next()
		if err != nil || x.Kind != value.Number {
			log.Fatal("an argument is not a number")
		}
		sum += x.Number
	}
	result, err := value.ToAny(value.AppendNumber(nil, sum))
	fmt.Println(string(name.Bytes), result, err)
	// Output: add 5 <nil>
}
