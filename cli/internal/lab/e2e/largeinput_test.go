package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// largestString is the length of the longest string that a machine stores. Its head has 5 bytes.
const largestString = value.MaxLargeSize - 5

// TestClientReadsTheLargestValue holds that it is the machine that limits a value, and not the
// command that reads it.
func TestClientReadsTheLargestValue(t *testing.T) {
	c := programs.Cluster(t, 1)
	largest := strings.Repeat("x", largestString)
	for _, w := range []struct{ key, command, input string }{
		{"a", "put a --file -", "%s"},
		{"b", "batch -", "put b %s\n"},
		{"c", "txn --file -", `{"writes": [{"op": "put", "key": "c", "value": "%s"}]}`},
	} {
		words := strings.Fields(w.command)
		c.ClientWithInput(t, fmt.Sprintf(w.input, largest), words...).Want(t, exit.OK, "OK")
		c.ClientWithInput(t, fmt.Sprintf(w.input, largest+"y"), words...).
			Want(t, exit.Failed, fmt.Sprint(value.MaxLargeSize))
		if got := c.Client(t, "get", w.key).Out; got != largest+"\n" {
			t.Errorf("%s: get prints %d bytes, want %d", w.command, len(got), len(largest)+1)
		}
	}
	escaped := strings.Repeat(`\u0001`, largestString)
	c.ClientWithInput(t, `{"writes": [{"op": "put", "key": "d", "value": "`+escaped+`"}]}`,
		"txn", "--file", "-").Want(t, exit.OK, "OK")
}
