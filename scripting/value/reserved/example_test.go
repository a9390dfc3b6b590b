package reserved_test

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// A query for ten events of a topic, from entry 120 on.
func Example() {
	data, _ := scripting.EncodeCall(reserved.Events, "paid", 120, 10)
	fmt.Println(scripting.DecodeValue(data))
	// Output: [@events paid 120 10] <nil>
}
