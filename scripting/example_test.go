package scripting

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

func Example() {
	m, err := New(Default(), Config{Language: 7})
	if err != nil {
		panic(err)
	}
	put, _ := EncodeCall("put", "greeting", "hello")
	results, _ := m.Apply(nil, []core.Entry{{Position: core.Position{Term: 1, Index: 1}, Data: put}})
	said, _ := DecodeValue(results[0].Value)
	get, _ := EncodeCall("get", "greeting")
	value, _ := DecodeValue(m.Query(get).Value)
	fmt.Println(said, value)
	// Output: OK hello
}
