package call

import (
	"context"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// secretive is a client whose user may not read the source.
type secretive struct{ connect.Client }

func (s secretive) Do(ctx context.Context, r client.Request) (client.Reply, error) {
	if strings.Contains(connecttest.Call(r), "@script") {
		return client.Reply{}, &core.Failure{Code: core.CodeForbidden}
	}
	return s.Client.Do(ctx, r)
}

func TestSilenceIsExplained(t *testing.T) {
	src, err := scripting.ReadSource("kv")
	if err != nil {
		t.Fatal(err)
	}
	kv := connecttest.Running(t, src)
	emits := connecttest.Running(t, scripting.Source{Name: "e.lua", Text: []byte(emitter)})
	for _, c := range []struct {
		client connect.Client
		WatchOptions
		want string
	}{
		{kv, WatchOptions{Query: reserved.Events, Topic: "app/x"}, "use: watch --keys app/x\n"},
		{kv, WatchOptions{Query: reserved.Events}, "use: watch --keys ''\n"},
		{secretive{kv}, WatchOptions{Query: reserved.Events, Topic: "a b"}, "watch --keys 'a b'\n"},
		{kv, WatchOptions{Query: reserved.Events, Topic: "@timer"}, ""},
		{kv, WatchOptions{Query: reserved.Changes, Topic: "x"}, ""},
		{kv, WatchOptions{Query: reserved.Changes, Topic: "x*"}, "not a wildcard"},
		{emits, WatchOptions{Query: reserved.Events, From: api.Place{Index: 8}}, ""},
		{emits, WatchOptions{Query: reserved.Events, From: api.Place{Index: 9}}, "ends at entry 7"},
		{secretive{emits}, WatchOptions{Query: reserved.Events}, ""},
	} {
		var log strings.Builder
		c.Err = &log
		c.warnOfFlags(7)
		c.warnIfMute(t.Context(), c.client)
		if got := log.String(); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s %v: got %q, want %q", c.Query, c.Topic, got, c.want)
		}
	}
}
