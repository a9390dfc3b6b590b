package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/scripting"
)

// TestOldKeyIsRefusedBelowTheLevelOfKeyAges has a machine that rejects the age of a key, as those
// of earlier versions do. So the API checks the age itself.
func TestOldKeyIsRefusedBelowTheLevelOfKeyAges(t *testing.T) {
	url, now := machine(t, scripting.Default())+"/v1/commands/incr", time.Now().Unix()
	for _, c := range []struct {
		key, header string
		status      int
		want        string
	}{
		{"a", fmt.Sprint("Raft-Key-Since: ", now), 200, `{"value":1,`},
		{"a", "Raft-Key-Age: 3449", 200, `{"value":1,`},
		{"b", "Raft-Key-Age: 3450", 409, `"key_forgotten"`},
		{"b", fmt.Sprint("Raft-Key-Since: ", now-7200), 409, `"key_forgotten"`},
		{"b", "Raft-Key-Age: 0", 200, `{"value":2,`},
		{"c", "Raft-Key-Age: -1", 400, "a whole number of seconds"},
		{"c", fmt.Sprint("Raft-Key-Since: ", now*1000), 400, "a whole number of seconds"},
	} {
		response, got := ask(t, "POST", url, `["n"]`, "Idempotency-Key: "+c.key, c.header)
		h := response.Header
		if response.StatusCode != c.status || !strings.Contains(got, c.want) ||
			h.Get("Raft-Keeps-Keys") != "3600" || (h.Get("Raft-Refused-At") != "") != (c.status == 409) {
			t.Errorf("%+v: got %d %s with %v", c, response.StatusCode, got, h)
		}
	}
}

// TestAgeWithoutItsKeyIsRefused has a batch, whose lines have keys that the age would not protect.
func TestAgeWithoutItsKeyIsRefused(t *testing.T) {
	url := machine(t, scripting.Default()) + "/v1/batch"
	for _, header := range []string{"Raft-Key-Age: 7200", "Raft-Key-Since: 1"} {
		response, got := ask(t, "POST", url, `{"command":"incr","args":["n"],"key":"a"}`, header)
		if response.StatusCode != 400 || !strings.Contains(got, "need the header Idempotency-Key") {
			t.Errorf("%s: got %d %s", header, response.StatusCode, got)
		}
	}
}
