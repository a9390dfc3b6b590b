//go:build released

package txn_test

// .ci/released-clients builds the client of 0.5, and sets TIDELOCK_05 to its directory.

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/plugins/server/servertest"
)

func TestReleasedClientLearnsWhyItsConditionFails(t *testing.T) {
	dir := os.Getenv("TIDELOCK_05")
	if dir == "" {
		t.Fatal("TIDELOCK_05 is not set; run make released")
	}
	c := servertest.Start(t, "")
	old := func(words ...string) string {
		out, err := exec.CommandContext(t.Context(), filepath.Join(dir, "raft-client"),
			append(words, "--endpoints", c.Endpoints(), "--timeout", "1m")...).CombinedOutput()
		if len(out) == 0 {
			t.Fatalf("%q: %v", words, err)
		}
		return strings.TrimSpace(string(out))
	}
	for document, want := range map[string]string{
		`{"state":"new","error":null}`: cause, `{"tags":{}}`: cause, `{}`: cause,
		`[{"a":{"b":null}}]`: cause, `{"tags":[],"list":[null]}`: "OK",
	} {
		const txn = `{"conditions":[{"key":"job","value":%s}],"writes":[{"op":"del","key":"job"}]}`
		put := func() { post(t, c, "/set", `{"key":"job","value":`+document+`}`) }
		put()
		seen := old("get", "job", "--output", "json")
		for _, words := range [][]string{{"txn", fmt.Sprintf(txn, seen)}, {"call", "cas", "job", seen}} {
			put()
			if got := old(words...); !strings.Contains(got, want) || strings.Contains(got, "conflict") {
				t.Errorf("%s, %q: got %s, want %s", document, words, got, want)
			}
		}
	}
}
