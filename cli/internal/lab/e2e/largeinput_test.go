package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/keyvalue"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

const largestString = keyvalue.MaxValueBytes

// TestClientReadsTheLargestValue checks that commands admit the longest string that the machine
// stores. The row of call proves that the machine stores no longer one.
func TestClientReadsTheLargestValue(t *testing.T) {
	c := programs.Cluster(t, 1)
	largest := strings.Repeat("x", largestString)
	for _, w := range []struct {
		key, command, input string
		code                exit.Code // for one byte more
		limit               int
	}{
		{"a", "put a --file -", "%s", exit.Usage, largestString},
		{"b", "batch -", "put b %s\n", exit.Usage, largestString},
		{"c", "txn --file -", `{"writes": [{"op": "put", "key": "c", "value": "%s"}]}`,
			exit.Usage, value.MaxLargeSize},
		{"e", "batch -", "call put e %s\n", exit.Failed, value.MaxLargeSize},
	} {
		words := strings.Fields(w.command)
		c.ClientWithInput(t, fmt.Sprintf(w.input, largest), words...).Want(t, exit.OK, "OK")
		c.ClientWithInput(t, fmt.Sprintf(w.input, largest+"y"), words...).
			Want(t, w.code, fmt.Sprint(w.limit))
		if got := c.Client(t, "get", w.key).Out; got != largest+"\n" {
			t.Errorf("%s: get prints %d bytes, want %d", w.command, len(got), len(largest)+1)
		}
	}
	escaped := strings.Repeat(`\u0001`, largestString)
	c.ClientWithInput(t, `{"writes": [{"op": "put", "key": "d", "value": "`+escaped+`"}]}`,
		"txn", "--file", "-").Want(t, exit.OK, "OK")
}
