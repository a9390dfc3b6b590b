package kv_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/call"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/kv"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting"
)

// run runs a command line, whose words have no blanks; two single quotes are an empty word.
func run(t *testing.T, c *connecttest.Cluster, line, input string) connecttest.Outcome {
	t.Helper()
	words := strings.Split(strings.ReplaceAll(line, "''", ""), " ")
	return c.Run(t, map[string]func(connect.Env) *cli.Command{
		"put": kv.NewPut, "get": kv.NewGet, "del": kv.NewDel, "keys": kv.NewKeys, "txn": kv.NewTxn,
		"call": call.New,
	}[words[0]], input, words...)
}

func TestCommands(t *testing.T) {
	const move = `{"conditions":[{"key":"a/1","value":"y"}],"writes":[{"op":"del","key":"a/1"}]}`
	c := connecttest.Running(t, scripting.NewestKV())
	for _, step := range []struct {
		line string
		code exit.Code
		want string // all of the output or, after an error, a part
	}{
		{"put a/1 x", exit.OK, "OK leader=1 index=1\n"},
		{"put a/1 y --if-revision 1", exit.OK, "OK revision=2 leader=1 index=2\n"},
		{"put a/2 1 --ttl 90s --if-revision 0 --output json", exit.OK,
			`{"value":3,"leader":"node1","index":3}` + "\n"},
		{"call cas a/2 1 2", exit.OK, "OK leader=1 index=4\n"},
		{"call put 7 [true]", exit.OK, "OK leader=1 index=5\n"},
		{"get a/2 --details", exit.OK, "2 revision=4 ttl=1m30s\n"},
		{"get a/1 --details --applied", exit.OK, "y revision=2 index=5\n"},
		{"get b --details", exit.OK, "(nil)\n"},
		{"get --prefix a/", exit.OK, "a/1\ty\na/2\t2\n"},
		{"get --prefix a/2 --output json", exit.OK,
			`{"key":"a/2","revision":4,"ttl_ms":90000,"value":2}` + "\n"},
		{"get --prefix b", exit.OK, ""},
		{"keys", exit.OK, "7\na/1\na/2\n"},
		{"keys a/1 --output json", exit.OK, `"a/1"` + "\n"},
		{"put a/1 z --if-revision 0", exit.Failed, "the revision of a/1 is 2, not 0"},
		{"put a/1 z --ttl 0s", exit.Usage, "--ttl must be at least 1ms"},
		{"del a/1 --if-revision 1", exit.Failed, `"conflict"`},
		{"del --prefix ''", exit.Usage, "--all"},
		{"del a/1 --all", exit.Usage, "--all"},
		{"del --prefix a --if-revision 1", exit.Usage, "either"},
		{"txn " + move, exit.OK, "OK revision=8 leader=1 index=8\n"},
		{"txn --file -", exit.Failed, "the value of a/1 has changed"},
		{`txn {"condition":[],"writes":[]}`, exit.Usage, `unknown field \"condition\"`},
		{`txn {"writes":[}`, exit.Usage, "column 12"},
		{"txn []", exit.Usage, "the field writes"},
		{"txn", exit.Usage, "either"},
		{"del a/2 --if-revision 4", exit.OK, "true leader=1 index=10\n"},
		{"del --prefix '' --all", exit.OK, "OK deleted=1 leader=1 index=11\n"},
	} {
		o := run(t, c, step.line, "\ufeff"+move+"\r\n")
		if o.Code != step.code || !strings.Contains(o.Out+o.Err, step.want) ||
			o.Code == exit.OK && o.Out != step.want {
			t.Fatalf("%s: got %+v, want %d and %q", step.line, o, step.code, step.want)
		}
	}
}

func TestPrefixesHaveManyPages(t *testing.T) {
	const n = 10_001
	c := connecttest.Running(t, scripting.NewestKV())
	var items, listed, values strings.Builder
	for i := range n {
		fmt.Fprintf(&items, `"k%05d":%[1]d,`, i)
		fmt.Fprintf(&listed, "k%05d\n", i)
		fmt.Fprintf(&values, "k%05d\t%[1]d\n", i)
	}
	for _, step := range [][2]string{
		{"call put_all {" + items.String() + `"j":1,"l":1}`, "OK leader=1 index=1\n"},
		{"keys k", listed.String()},
		{"get --prefix k", values.String()},
		{"del --prefix k", "OK deleted=10001 leader=1 index=4\n"},
		{"keys", "j\nl\n"},
	} {
		if o := run(t, c, step[0], ""); o.Out != step[1] {
			t.Fatalf("%.20s: got %d bytes, %.200s, want %d", step[0], len(o.Out), o.Out, len(step[1]))
		}
	}
}

func TestVersion1SaysWhatToDo(t *testing.T) {
	c := connecttest.Running(t, scripting.KV())
	for _, line := range []string{
		"put a 1 --ttl 1s", "get a --details", "get --prefix a", "keys", "del --prefix a",
		"del a --if-revision 1", `txn {"writes":[]}`,
	} {
		if o := run(t, c, line, ""); o.Code != exit.Failed || !strings.Contains(o.Out, "script push kv") {
			t.Errorf("%s: got %+v", line, o)
		}
	}
}
