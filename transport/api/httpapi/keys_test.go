package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
	"github.com/tidelock-raft/tidelock/transport/api/httpapi"
)

// timed is a machine whose log has the time of the clock.
type timed struct{ *session.Machine }

func (m timed) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	for i := range entries {
		entries[i].Time = time.Now().UnixNano()
	}
	return m.Machine.Apply(dst, entries)
}

func TestOldKeyIsRefused(t *testing.T) {
	node := apitest.NewNode(timed{withSessions(t, scripting.Default())})
	url, now := serve(t, httpapi.Config{}, node)+"/v1/commands/incr", time.Now().Unix()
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
