package server

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// badScripts returns files that cannot found a cluster, by a part of the cause.
func badScripts(t *testing.T) map[string]Plugin {
	all, dir := map[string]Plugin{}, t.TempDir()
	for cause, body := range map[string]string{
		"no such file": "", "s.lua:2": "(", "entry-as-key": "m:set(ctx.index(), v)",
	} {
		file := filepath.Join(dir, cause[:2], "s.lua")
		must(0, os.Mkdir(filepath.Dir(file), 0o700))
		if body != "" {
			write(t, file, "local m = state.map('m')\n"+
				"return { name = 's', version = 1, commands = { f = function(v) "+body+" end } }")
		}
		all[cause] = Plugin{Options: map[string]string{"script": file}}
	}
	return all
}

func TestBadScriptStopsOnlyTheNodeThatWouldInstallIt(t *testing.T) {
	t.Parallel()
	used := t.TempDir()
	live(t, used, "lua", "incr", false)
	for cause, machine := range badScripts(t) {
		c := aloneWith(filepath.Join(t.TempDir(), "new"), "lua")
		c.Machine = machine
		if err := Run(t.Context(), c); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("without data: got %v, want %s", err, cause)
		}
		c.Dir = used
		n := must(Start(t.Context(), c))
		must(n.Call(t.Context(), "put", "a", "b"))
		must(0, n.Close())
	}
}

func TestRestartDoesNotVetTheScript(t *testing.T) {
	t.Parallel()
	c := aloneWith(t.TempDir(), "lua")
	c.Machine = badScripts(t)["entry-as-key"]
	c = must(c.complete())
	if c.withFirstScript(c.defersVetting()).badScript == nil {
		t.Error("a node without data has not vetted its script")
	}
	live(t, c.Dir, "lua", "incr", false)
	if err := c.withFirstScript(c.defersVetting()).badScript; err != nil {
		t.Errorf("with a log: got %v", err)
	}
}

func TestNodeWithPeersAndABadScriptFollowsButFoundsNothing(t *testing.T) {
	t.Parallel()
	bad := badScripts(t)["entry-as-key"]
	start := func(id core.NodeID, machine Plugin) *Node {
		return must(Start(t.Context(), Config{
			ID: id, Dir: t.TempDir(), Cluster: t.Name(),
			Transports: []Plugin{{Name: "memory", Options: map[string]string{"network": t.Name()}}},
			APIListen:  "127.0.0.1:0", Machine: machine,
			Peers: []Peer{{ID: id%3 + 1}, {ID: (id+1)%3 + 1}},
		}))
	}
	lonely := start(3, bad)
	<-lonely.Done()
	if _, ok := errors.AsType[*scripting.ScriptError](lonely.Close()); !ok {
		t.Error("a node that hears of no data has not stopped for its script")
	}
	first, second := start(1, Plugin{}), start(2, Plugin{})
	must(first.Call(t.Context(), "put", "a", "b"))
	third := start(3, bad)
	if got := must(third.Query(t.Context(), "get", "a")); got != "b" {
		t.Errorf("got %v", got)
	}
	must(0, closeAll(nil, third, second, first))
}

func TestInitRefusesABadScript(t *testing.T) {
	bad, f := badScripts(t)["entry-as-key"], newFixedCluster(t)
	f.startEmpty(2, 3)
	f.dirs[1] = t.TempDir()
	c := f.config(1)
	c.Machine = bad
	f.nodes[1] = must(Start(t.Context(), c))
	f.wantRefusal(f.init(1, nil), ErrNotFormed, "entry-as-key")

	for _, c = range discoveringConfigs(t, 3) {
		c.Machine = bad
		startDiscovering(t, c)
	}
	_, err := Init(t.Context(), c)
	f.wantRefusal(err, ErrNotFormed, "entry-as-key")
}
