package connect

import (
	"context"
	"errors"
	"io"
	"math"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func TestParseEndpoints(t *testing.T) {
	const form = "write HOST:PORT, or ID=HOST:PORT"
	got, err := ParseEndpoints("127.0.0.1:8102, 7=example.org:99,[::1]:80,h:8200")
	want := []Endpoint{
		{2, "127.0.0.1:8102"}, {7, "example.org:99"}, {0, "[::1]:80"}, {0, "h:8200"},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
	for list, text := range map[string]string{
		"":                                 `--endpoints: "" is not host:port or id=host:port`,
		"localhost":                        `--endpoints: "localhost" is not host:port or id=host:port`,
		":8101":                            `--endpoints: ":8101" is not host:port or id=host:port`,
		"a:0":                              `--endpoints: "a:0" is not host:port or id=host:port`,
		"a:65536":                          `--endpoints: "a:65536" is not host:port or id=host:port`,
		"0=a:1":                            `--endpoints: "0" is not the id of a node; ` + form,
		"x=a:1":                            `--endpoints: "x" is not the id of a node; ` + form,
		strings.Repeat("a:1,", 64) + "a:1": `--endpoints has 65 addresses, the limit is 64`,
	} {
		if _, err := ParseEndpoints(list); !errors.Is(err, exit.ErrUsage) || err.Error() != text {
			t.Errorf("%q: got %v, want %s", list, err, text)
		}
	}
}

func TestPortsSuggestIDsOnlyInListsOfFixedIDs(t *testing.T) {
	for list, want := range map[string]core.NodeID{
		"db:8101": 0, "a:8101,b:8101": 0, "127.0.0.1:8101,127.0.0.2:8101": 0,
		"127.0.0.1:8102": 2, "a:8101,b:8102": 1, "3=db:8101": 3,
	} {
		if got, err := ParseEndpoints(list); err != nil || got[0].ID != want {
			t.Errorf("%s: got %v, %v, want node %d first", list, got, err, want)
		}
	}
}

func TestLiteralsAreJSONOrText(t *testing.T) {
	words := []string{"x", "1", "-2.5", `"1"`, "true", "null", `{"a":[1]}`, "1 2", "", "1x", "[1",
		`{"@bytes":"/w=="}`}
	args, err := Literals(words)
	if err != nil {
		t.Fatal(err)
	}
	data, err := scripting.EncodeCall("f", args...)
	if err != nil {
		t.Fatal(err)
	}
	decoded, err := scripting.DecodeValue(data)
	want := []any{"f", "x", int64(1), -2.5, "1", true, nil, map[string]any{"a": []any{int64(1)}},
		"1 2", "", "1x", "[1", "\xff"}
	if err != nil || !reflect.DeepEqual(decoded, want) {
		t.Errorf("got  %#v, %v\nwant %#v", decoded, err, want)
	}
}

func TestLiteralsMeanWhatTheyDoInTheAPIs(t *testing.T) {
	got, err := Literals([]string{`{"@@type":1}`, `{"@type":1}`})
	if want := map[string]any{"@type": int64(1)}; !reflect.DeepEqual(got, []any{want, want}) {
		t.Errorf("got %v, %v, want %v twice", got, err, want)
	}
	for _, word := range []string{`{"a":1,"a":2}`, `"\ud800"`, `1e999`, `-9007199254740993`} {
		got, err := Literals([]string{word})
		if err == nil {
			_, err = scripting.EncodeCall("f", got...)
		}
		if err == nil {
			t.Errorf("%s: got %v, want an error", word, got)
		}
	}
}

func TestText(t *testing.T) {
	for _, c := range []struct {
		value any
		want  string
	}{
		{nil, "(nil)"},
		{"a\nb", "a\nb"},
		{int64(3), "3"},
		{2.5, "2.5"},
		{false, "false"},
		{math.Inf(1), "+Inf"},
		{[]any{"<", int64(1)}, `["<",1]`},
		{map[string]any{"b": nil, "a": []any{}}, `{"a":[],"b":null}`},
		{map[any]any{int64(1): "i", "1": "s", "x": map[any]any{int64(2): true}},
			`{"1":"s","[1]":"i","x":{"2":true}}`},
	} {
		if got := Text(c.value); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

// statuses is a client that returns the status of nodes.
type statuses struct {
	Client
	by map[string]core.GroupStatus
	of map[string]core.ClusterID
}

func (s statuses) Status(_ context.Context, endpoint string) (core.NodeStatus, error) {
	g, ok := s.by[endpoint]
	if !ok {
		return core.NodeStatus{}, errors.New("gone")
	}
	g.Group = core.DefaultGroup
	return core.NodeStatus{Cluster: s.of[endpoint], Groups: []core.GroupStatus{g}}, nil
}

// late is a client whose nodes answer from some time on.
type late struct {
	statuses
	from time.Time
}

func (l late) Status(ctx context.Context, endpoint string) (core.NodeStatus, error) {
	if time.Now().Before(l.from) {
		return core.NodeStatus{}, client.ErrUnavailable
	}
	status, err := l.statuses.Status(ctx, endpoint)
	status.Node = 1
	return status, err
}

func (late) Do(context.Context, client.Request) (client.Reply, error) {
	return client.Reply{Leader: 1}, nil
}

func (late) Backup(context.Context, string, io.Writer) error { return nil }

func TestLogAndBackupWaitForANodeUntilTheTimeout(t *testing.T) {
	for name, open := range map[string]func(context.Context, *Session) error{
		"log": func(ctx context.Context, s *Session) error { _, err := s.Log(ctx); return err },
		"backup": func(ctx context.Context, s *Session) error {
			_, err := s.Backup(ctx, io.Discard, false)
			return err
		},
	} {
		for delay, want := range map[time.Duration]error{4: nil, 6: client.ErrUnavailable} {
			synctest.Test(t, func(t *testing.T) {
				start, by := time.Now(), map[string]core.GroupStatus{"a": {Role: "leader"}}
				s := Session{client: late{statuses{by: by}, start.Add(delay * time.Second)}}
				s.options.Endpoints, s.options.Timeout = []Endpoint{{Address: "a"}}, 5*time.Second
				err := open(t.Context(), &s)
				if took := time.Since(start); !errors.Is(err, want) || took > 5*time.Second {
					t.Errorf("%s, node after %d s: got %v after %v, want %v", name, delay, err, took, want)
				}
			})
		}
	}
}

// TestBestIsTheNewestLeader has a deposed leader that does not know it yet.
func TestBestIsTheNewestLeader(t *testing.T) {
	leads := func(term core.Term) core.GroupStatus {
		return core.GroupStatus{Role: "leader", Term: term}
	}
	follows := func(term core.Term) core.GroupStatus { return core.GroupStatus{Term: term} }
	for want, by := range map[string]map[string]core.GroupStatus{
		"b": {"a": leads(3), "b": leads(4), "c": follows(4)},
		"c": {"a": follows(3), "c": leads(3)},
		"a": {"a": follows(5), "b": follows(4)},
		"":  {},
	} {
		s := Session{client: statuses{by: by}}
		for _, address := range []string{"a", "b", "c"} {
			s.options.Endpoints = append(s.options.Endpoints, Endpoint{Address: address})
		}
		_, got, err := s.findLeader(t.Context())
		if got != want || (err == nil) != (want != "") {
			t.Errorf("got %q, %v, want %q", got, err, want)
		}
	}
}

// TestBestIsOfMostNodesCluster has a leader of another cluster, in a newer term, at one endpoint.
func TestBestIsOfMostNodesCluster(t *testing.T) {
	by := map[string]core.GroupStatus{
		"a": {Role: "leader", Term: 3}, "b": {Term: 3}, "c": {Role: "leader", Term: 9},
	}
	for _, c := range []struct {
		of   map[string]core.ClusterID
		want string // empty: a tie
	}{
		{map[string]core.ClusterID{"c": 8}, "a"}, {map[string]core.ClusterID{"a": 8}, "c"},
		{map[string]core.ClusterID{"a": 7, "c": 8}, ""},
	} {
		s := Session{client: statuses{by: by, of: c.of}}
		for _, address := range []string{"a", "b", "c"} {
			s.options.Endpoints = append(s.options.Endpoints, Endpoint{Address: address})
		}
		_, got, err := s.findLeader(t.Context())
		if got != c.want || errors.Is(err, client.ErrSplit) != (c.want == "") {
			t.Errorf("%v: got %q, %v, want %q", c.of, got, err, c.want)
		}
	}
}
