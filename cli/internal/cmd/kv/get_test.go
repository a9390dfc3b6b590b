package kv

import (
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestGet(t *testing.T) {
	for _, c := range []struct {
		name  string
		words []string
		value any
		call  string
		want  connecttest.Outcome
	}{
		{"text", []string{"get", "x"}, "1", `query get ["x"]`, connecttest.Outcome{Out: "1\n"}},
		{"absent", []string{"get", "x"}, nil, `query get ["x"]`, connecttest.Outcome{Out: "(nil)\n"}},
		{"absent as json", []string{"get", "x", "--output=json"}, nil, `query get ["x"]`,
			connecttest.Outcome{Out: "null\n"}},
		{"text as json", []string{"get", "x", "--output=json"}, "a<b", `query get ["x"]`,
			connecttest.Outcome{Out: "\"a<b\"\n"}},
		{"stale", []string{"get", "x", "--read", "stale", "--target", "2"}, "1",
			`stale query get ["x"] local at 127.0.0.1:8102`, connecttest.Outcome{Out: "1\n"}},
		{"applied", []string{"get", "x", "--applied"}, "1", `query get ["x"]`,
			connecttest.Outcome{Out: "1 leader=1 index=1\n"}},
		{"absent, applied", []string{"get", "x", "--applied"}, nil, `query get ["x"]`,
			connecttest.Outcome{Out: "(nil) leader=1 index=1\n"}},
		{"applied as json", []string{"get", "x", "--applied", "--output=json"}, nil,
			`query get ["x"]`,
			connecttest.Outcome{Out: `{"value":null,"leader":"node1","index":1}` + "\n"}},
		{"raw", []string{"get", "x", "--raw"}, "a\x00\xff\r\n", `query get ["x"]`,
			connecttest.Outcome{Out: "a\x00\xff\r\n"}},
		{"raw, empty", []string{"get", "x", "--raw"}, "", "", connecttest.Outcome{}},
		{"raw, no string", []string{"get", "x", "--raw"}, []any{true}, "",
			connecttest.Outcome{Out: "[true]"}},
		{"raw, absent", []string{"get", "x", "--raw"}, nil, "",
			connecttest.Outcome{Code: exit.Failed, Err: "prog: there is no key \"x\"\n"}},
		{"raw prefix", []string{"get", "x", "--raw", "--prefix"}, nil, "", connecttest.Outcome{
			Code: exit.Usage, Err: "prog: --raw excludes --prefix, --details, --applied and --output " +
				"json\nTry: prog get --help\n"}},
		{"unused limit", []string{"get", "x", "--max-stale", "5s"}, "1", "", connecttest.Outcome{
			Out: "1\n", Err: "warning: --max-stale has no effect without --read bounded\n"}},
		{"key help", []string{"get", "help"}, "1", `query get ["help"]`,
			connecttest.Outcome{Out: "1\n"}},
		{"no key", []string{"get"}, nil, "", connecttest.Outcome{Code: exit.Usage,
			Err: "prog: get: wrong number of arguments: got 0, want KEY\nTry: prog get --help\n"}},
		{"level", []string{"get", "x", "--read", "dirty"}, nil, "", connecttest.Outcome{
			Code: exit.Usage,
			Err: "prog: --read must be linearizable, lease, bounded or stale, " +
				"got \"dirty\"\nTry: prog get --help\n"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			cluster := &connecttest.Cluster{Value: c.value}
			if got := cluster.Run(t, NewGet, "", c.words...); got != c.want {
				t.Errorf("got  %+v\nwant %+v", got, c.want)
			}
			if c.call != "" && (len(cluster.Calls) != 1 || cluster.Calls[0] != c.call) {
				t.Errorf("got calls %q, want %s", cluster.Calls, c.call)
			}
		})
	}
}
