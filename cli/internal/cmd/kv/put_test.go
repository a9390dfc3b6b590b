package kv

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv/keyvalue"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func TestPut(t *testing.T) {
	for _, c := range []struct {
		name  string
		words []string
		err   error // returned by the cluster
		call  string
		want  connecttest.Outcome
	}{
		{"plain", []string{"put", "x", "1"}, nil, `put ["x","1"]`,
			connecttest.Outcome{Out: "OK leader=1 index=1\n"}},
		{"json", []string{"put", "x", "1", "--output", "json"}, nil, `put ["x","1"]`,
			connecttest.Outcome{Out: `{"value":"OK","leader":"node1","index":1}` + "\n"}},
		{"target behind", []string{"put", "x", "2", "--target", "3"}, nil,
			`put ["x","2"] local at 127.0.0.1:8103`,
			connecttest.Outcome{Out: "OK leader=1 index=1\n"}},
		{"set, and a name", []string{"set", "x", "2", "--target", "node3"}, nil,
			`put ["x","2"] local at 127.0.0.1:8103`,
			connecttest.Outcome{Out: "OK leader=1 index=1\n"}},
		{"not leader", []string{"put", "x", "2", "--target", "3"}, &client.NotLeader{Leader: 2},
			`put ["x","2"] local at 127.0.0.1:8103`,
			connecttest.Outcome{
				Code: exit.NotLeader, Out: `{"error":"not_leader","leader":"node2"}` + "\n",
			}},
		{"timeout", []string{"put", "x", "2"},
			&client.UnknownOutcome{Endpoint: "h:1", Err: core.ErrClosed}, `put ["x","2"]`,
			connecttest.Outcome{Code: exit.Unavailable, Out: `{"error":"timeout","outcome":"unknown",` +
				`"message":"h:1: outcome unknown: core: closed"}` + "\n"}},
		{"unavailable", []string{"put", "x", "2"}, client.ErrUnavailable, `put ["x","2"]`,
			connecttest.Outcome{Code: exit.Unavailable, Out: `{"error":"unavailable",` +
				`"message":"client: no endpoint could answer in time"}` + "\n"}},
		{"too few", []string{"put", "x"}, nil, "", connecttest.Outcome{Code: exit.Usage,
			Err: "prog: put: wrong number of arguments: got 1, want KEY VALUE\nTry: prog put --help\n"}},
		{"too many", []string{"put", "x", "y", "z"}, nil, "", connecttest.Outcome{Code: exit.Usage,
			Err: "prog: put: wrong number of arguments: got 3, want KEY VALUE\nTry: prog put --help\n"}},
		{"output", []string{"put", "x", "y", "--output", "xml"}, nil, "", connecttest.Outcome{
			Code: exit.Usage,
			Err:  "prog: --output must be table or json, got \"xml\"\nTry: prog put --help\n"}},
		{"timeout of nothing", []string{"put", "x", "y", "--timeout", "0s"}, nil, "",
			connecttest.Outcome{Code: exit.Usage,
				Err: "prog: --timeout must be positive, got 0s\nTry: prog put --help\n"}},
		{"target unknown", []string{"put", "x", "y", "--target", "4", "--endpoints", "1=h:1"}, nil, "",
			connecttest.Outcome{Code: exit.Usage, Err: "prog: no endpoint for node 4; " +
				"add 4=host:port to --endpoints\nTry: prog put --help\n"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := &connecttest.Cluster{Answer: func(string) (any, error) { return "OK", c.err }}
			if got := cluster.Run(t, NewPut, "", c.words...); got != c.want {
				t.Errorf("got  %+v\nwant %+v", got, c.want)
			}
			if c.call == "" && len(cluster.Calls) == 0 {
				return
			}
			opened := 1
			if strings.Contains(c.call, " at ") { // another client has looked for the target
				opened++
			}
			if len(cluster.Calls) != 1 || cluster.Calls[0] != c.call || cluster.Closed != opened {
				t.Errorf("got calls %q, %d closed; want %s", cluster.Calls, cluster.Closed, c.call)
			}
		})
	}
}

func TestValuesFromFiles(t *testing.T) {
	file := filepath.Join(t.TempDir(), "value")
	if err := os.WriteFile(file, []byte(" a\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	large := strings.Repeat("x", keyvalue.MaxValueBytes+1)
	for _, c := range []struct {
		input, line string
		call        string
		code        exit.Code
	}{
		{"", "put x --file " + file, `put ["x"," a\r\n"]`, exit.OK},
		{"b\n", "put x --file -", `put ["x","b\n"]`, exit.OK},
		{"", "put x --file=-", `put ["x",""]`, exit.OK},
		{"b", "put x -", `put ["x","-"]`, exit.OK},
		{"", "put x @" + file, `put ["x","@` + file + `"]`, exit.OK},
		{"", "put x y --file " + file, "", exit.Usage},
		{"", "put --file " + file, "", exit.Usage},
		{"", "put x --file " + file + "2", "", exit.Usage},
		{large, "put x --file -", "", exit.Usage},
	} {
		var cluster connecttest.Cluster
		got := cluster.Run(t, NewPut, c.input, strings.Fields(c.line)...)
		if call := strings.Join(cluster.Calls, " "); got.Code != c.code || call != c.call {
			t.Errorf("%s: got %+v, calls %s, want code %d, %s", c.line, got, call, c.code, c.call)
		}
	}
}

func TestEnvironmentSuppliesFlags(t *testing.T) {
	t.Setenv("RAFT_ENDPOINTS", "9=h:1,h:2")
	t.Setenv("RAFT_TARGET", "9")
	t.Setenv("RAFT_TIMEOUT", "7s")
	t.Setenv("RAFT_NO_SESSION", "true")
	var cluster connecttest.Cluster
	cluster.Run(t, NewPut, "", "put", "x", "1")
	if c := cluster.Config; len(c.Endpoints) != 2 || c.Endpoints[0] != "h:1" ||
		c.Timeout != 7*time.Second || !c.NoSession {
		t.Errorf("got config %+v", c)
	}
	if len(cluster.Calls) != 1 || cluster.Calls[0] != `put ["x","1"] local at h:1` {
		t.Errorf("got calls %q", cluster.Calls)
	}
}
