package call

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/input/words"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const input = `# three keys
put x 1
  put "a key" 'its "value"'

get x
call cas x 1 2
query len
del x
set y 1
store y 1
`

const output = `OK leader=1 index=1
OK leader=1 index=2
1
{"error":"conflict","message":"no","line":6}
7
OK leader=1 index=6
OK leader=1 index=7
{"error":"usage","message":"unknown command \"store\"; commands of a batch: put, get, del, ` +
	`call, query","line":10}
`

func clusterForTest() *connecttest.Cluster {
	return &connecttest.Cluster{Answer: func(call string) (any, error) {
		switch {
		case strings.HasPrefix(call, "cas"):
			return nil, &core.Failure{Code: "conflict", Message: "no"}
		case strings.HasPrefix(call, "query @describe"):
			return nil, &core.Failure{Code: "unknown", Message: "it has no description"}
		case strings.HasPrefix(call, "query get"):
			return "1", nil
		case strings.HasPrefix(call, "query len"):
			return 7, nil
		}
		return nil, nil
	}}
}

func TestBatchRunsEachLine(t *testing.T) {
	cluster := clusterForTest()
	got := cluster.Run(t, NewBatch, input, "batch", "-", "--keep-going")
	if want := (connecttest.Outcome{Code: exit.Failed, Out: output}); got != want {
		t.Errorf("got code %d %q\n%s\nwant\n%s", got.Code, got.Err, got.Out, want.Out)
	}
	want := []string{`put ["x","1"]`, `put ["a key","its \"value\""]`, `query get ["x"]`,
		`cas ["x",1,2]`, `query len []`, `del ["x"]`, `put ["y","1"]`, `query @describe []`}
	if !slices.Equal(cluster.Calls, want) || cluster.Closed != 2 {
		t.Errorf("got calls %q, want %q", cluster.Calls, want)
	}
}

func TestBatchStopsAtTheFirstFailure(t *testing.T) {
	file := filepath.Join(t.TempDir(), "batch")
	if err := os.WriteFile(file, []byte(input), 0o600); err != nil {
		t.Fatal(err)
	}
	stopped := output[:strings.Index(output, "7\n")]
	for _, c := range []struct {
		flags, out string
		code       exit.Code
		calls      int
	}{
		{"", stopped, exit.Failed, 4},
		{"--stop-on-error", stopped, exit.Failed, 4},
		{"--stop-on-error=false", output, exit.Failed, 8},
		{"--stop-on-error --keep-going", "", exit.Usage, 0},
	} {
		cluster := clusterForTest()
		got := cluster.Run(t, NewBatch, "", append([]string{"batch", file},
			strings.Fields(c.flags)...)...)
		if got.Code != c.code || got.Out != c.out || len(cluster.Calls) != c.calls {
			t.Errorf("%+v: got %+v after %d calls", c, got, len(cluster.Calls))
		}
	}
}

func TestLineThatIsNotUnderstoodStopsTheBatch(t *testing.T) {
	for _, line := range []string{"put new", "put new 'open", "ptu new 1"} {
		cluster := clusterForTest()
		got := cluster.Run(t, NewBatch, line+"\ndel old\n", "batch", "-")
		if got.Code != exit.Usage || slices.Contains(cluster.Calls, `del ["old"]`) {
			t.Errorf("%s: got %+v after %q", line, got, cluster.Calls)
		}
	}
}

func TestExitCodeIsThatOfTheFirstError(t *testing.T) {
	cluster := &connecttest.Cluster{Answer: func(call string) (any, error) {
		return nil, &client.NotLeader{Leader: 3}
	}}
	got := cluster.Run(t, NewBatch, "put x 1\nset\n", "batch", "-", "--keep-going")
	if got.Code != exit.NotLeader {
		t.Errorf("got %+v", got)
	}
}

func TestInputThatCannotBeRead(t *testing.T) {
	got := clusterForTest().Run(t, NewBatch, "", "batch", "/there/is/none")
	if got.Code != exit.Usage || !strings.Contains(got.Out, "no such file") {
		t.Errorf("got %+v", got)
	}
	long := "get x\nput x " + strings.Repeat("a", words.MaxCallText)
	got = clusterForTest().Run(t, NewBatch, long, "batch", "-")
	want := "1\n" + `{"error":"usage","message":"read -: the line is longer than 37748736 bytes",` +
		`"line":2}` + "\n"
	if got.Code != exit.Usage || got.Out != want {
		t.Errorf("got %+v", got)
	}
}

func TestPlainCallsAreLookedUpOnce(t *testing.T) {
	cluster := &connecttest.Cluster{Answer: func(call string) (any, error) {
		if !strings.HasPrefix(call, "query @describe") {
			return nil, nil
		}
		text, err := json.Marshal(core.Description{Name: "m", Functions: []core.Function{
			{Name: "buy", Parameters: []string{"item"}, Annotations: []core.Annotation{{Type: "string"}}},
			{Name: "left", IsQuery: true},
		}})
		return string(text), err
	}}
	got := cluster.Run(t, NewBatch, "buy 7 2\nleft '[1]'\ncall buy 7\nbyu\n", "batch", "-")
	want := []string{`query @describe []`, `buy ["7",2]`, `query left [[1]]`, `buy [7]`,
		`query @describe []`}
	if !slices.Equal(cluster.Calls, want) || got.Code != exit.Usage ||
		!strings.Contains(got.Out, `the nearest name is buy","line":4`) {
		t.Errorf("got %+v after %q, want %q", got, cluster.Calls, want)
	}
}

func TestBatchRefusedWordsAreReadByTheirTypes(t *testing.T) {
	cluster := connecttest.Running(t, scripting.Source{Name: "x.lua", Text: []byte(`local f = {}
---@param id string
function f.kind(id) return type(id) == "string" and "is " .. id or fail("bad_arguments", "no") end
return { name = "x", version = 1, commands = f, queries = f }`)})
	got := cluster.Run(t, NewBatch, "call kind 1.50\nquery kind 7\n", "batch", "-")
	if got.Code != exit.OK || !strings.Contains(got.Out, "is 1.50") ||
		!strings.Contains(got.Out, "is 7") {
		t.Errorf("got %+v", got)
	}
}
