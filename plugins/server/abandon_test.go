package server

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/monitor"
	"github.com/tidelock-raft/tidelock/scripting"
)

// departed is the caller of a client that has left.
type departed chan core.Reply

func (d departed) Replied(_ uint64, r core.Reply) { d <- r }
func (departed) HasLeft(uint64) bool              { return true }

// TestOnlyAQueryEndsWithItsClient sends requests through all layers of a node.
func TestOnlyAQueryEndsWithItsClient(t *testing.T) {
	const text = `local function count() for i = 1, 100000 do end return 1 end
return { name = "slow", version = 1, commands = { count = count }, queries = { count = count } }`
	dir := t.TempDir()
	script := filepath.Join(dir, "slow.lua")
	if err := os.WriteFile(script, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	m, err := monitor.New(monitor.Config{Node: 1})
	if err != nil {
		t.Fatal(err)
	}
	c := Config{
		ID: 1, Dir: filepath.Join(dir, "d"), Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0",
		Tick: time.Millisecond, Heartbeat: 5 * time.Millisecond, Election: 20 * time.Millisecond,
		Monitor: m,
	}
	c.Machine.Options = map[string]string{"script": script}
	n, err := Start(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	if _, err := n.Query(t.Context(), "count"); err != nil {
		t.Fatal(err)
	}
	data, _ := scripting.EncodeCall("count")
	for kind, want := range map[core.RequestKind]error{
		core.RequestQuery: context.DeadlineExceeded, core.RequestCommand: nil,
	} {
		d := make(departed, 1)
		n.Submit([]core.Request{
			{Group: core.DefaultGroup, Kind: kind, Level: core.Stale, Data: data, Caller: d},
		})
		if r := <-d; !errors.Is(r.Err, want) || r.Result.Failure != nil {
			t.Errorf("kind %d: got %v and %v, want %v", kind, r.Err, r.Result.Failure, want)
		}
	}
}
