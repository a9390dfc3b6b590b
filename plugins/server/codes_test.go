package server

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func TestCommandThatFailsWithAReservedCodeRunsOnce(t *testing.T) {
	c := Config{ID: 1, Dir: t.TempDir(), Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0"}
	c.Machine.Options = map[string]string{"script": filepath.Join(t.TempDir(), "m.lua")}
	text := `local function f(code) fail(code, "mine") end
		return { name = "m", version = 1, commands = { c = f }, queries = { q = f } }`
	if err := os.WriteFile(c.Machine.Options["script"], []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	n := must(Start(t.Context(), c))
	defer n.Close()
	native := must(client.New(client.Config{
		Endpoints: []string{n.Addr()}, Timeout: time.Minute, AttemptTimeout: time.Minute,
	}))
	defer native.Close()
	send := func(kind core.RequestKind, name, code string) core.Index {
		reply, err := native.Do(t.Context(),
			client.Request{Kind: kind, Data: must(scripting.EncodeCall(name, code))})
		if f, ok := errors.AsType[*core.Failure](err); !ok || f.Code != "machine_"+code {
			t.Errorf("%s %s: got %v", name, code, err)
		}
		return reply.Index
	}
	first := send(core.RequestCommand, "c", "unauthenticated")
	if second := send(core.RequestCommand, "c", "session_expired"); second != first+1 {
		t.Errorf("the command took the entries %d to %d", first+1, second)
	}
	send(core.RequestQuery, "q", "unauthenticated")
}
