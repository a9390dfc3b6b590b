package whole

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// guarded adds the admin root to a fleet, and turns access control on.
func guarded(f *fleet) tenancy {
	y := tenancy{fleet: f, tokens: map[string]string{}}
	y.addUser("root", "--role admin")
	y.says("", "1", "access enable", "OK")
	return y
}

// asRoot sends a request about the cluster to node 1, and returns its result.
func (y tenancy) asRoot(kind core.RequestKind, data []byte) []byte {
	y.t.Helper()
	reply, err := y.Host(1).Do(y.t.Context(), core.Request{
		Kind: kind, Data: data, Credentials: &core.Credentials{Token: y.tokens["root"]},
	})
	y.Check(err)
	return reply.Result.Value
}

// ask sends a request about machines as root, and lets the cluster carry it out.
func (y tenancy) ask(r directory.Request) {
	y.t.Helper()
	y.asRoot(core.RequestDirectory, directory.Encode(r))
	y.Pass(3 * time.Second)
}

// save writes a backup of a machine, and returns its path.
func (y tenancy) save(machine string) string {
	y.says("root", "1", "cluster snapshot save DIR/"+machine+".snap --on-machine "+machine, "")
	return filepath.Join(y.Dir, machine+".snap")
}

func (y tenancy) restore(name string, file []byte, losesKeys bool) {
	y.ask(directory.Request{Verb: directory.Upload, Stream: 1, Data: bytes.Clone(file)})
	r := restoring(name, 1)
	r.LoseKeys = losesKeys
	y.ask(r)
}

// restoreLosing restores a backup of the machine default. If keys are lost, that takes a flag, and
// the refusal leaves the name free.
func (y tenancy) restoreLosing(name, path string, lost int) {
	y.t.Helper()
	line := "machine restore " + name + " " + path
	if lost > 0 {
		y.says("root", "1", line, fmt.Sprintf("that would be lost: %d.", lost))
		line += " --lose-keys"
	}
	y.says("root", "1", line, "machine default\n"+datadir.CallsNote+"\nOK machine="+name)
}

// adds sends the command add of counter, always with the same key, and checks its result.
func (y tenancy) adds(user, machine string, want int) {
	y.t.Helper()
	y.wantAnswer("POST", y.url(1, machine, "/commands/add?k=n"), fmt.Sprintf(`200 {"value":%d,`, want),
		"Idempotency-Key", "once", "Authorization", "Bearer "+y.tokens[user])
}

func TestRestoredMachineKeepsTheKeysOfTheSameUsersOnly(t *testing.T) {
	var file []byte
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) {
		y := guarded(f)
		y.ask(directory.Request{Verb: directory.Create, Name: "a", Script: []byte(counter)})
		y.adds("root", "a", 1)
		cluster := y.save(core.DefaultMachine)
		y.addUser("ann", "--role admin")
		y.adds("ann", "a", 2)
		file = must(os.ReadFile(y.save("a")))
		y.restore("b", file, false)
		y.adds("root", "b", 1)
		y.adds("ann", "b", 2)

		y.Host(1).Kill()
		y.Restore([]core.NodeID{1}, cluster)
		y.Host(1).Start()
		y.Pass(5 * time.Second)
		y.addUser("ann", "--role admin")
		y.restore("a", file, true)
		y.adds("root", "a", 1)
		y.adds("ann", "a", 3) // another user of that name
	})
	other := func(t *testing.T, f *fleet) { // the same steps give its root the same index
		y := guarded(f)
		y.restore("a", file, true)
		y.adds("root", "a", 3)
	}
	withFleet(t, 1, nil, other)
}

func TestDefaultRestoredAsAnotherMachineKeepsTheKeysOfTheSameUsersOnly(t *testing.T) {
	var file []byte
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) {
		y := guarded(f)
		script := strings.Replace(counter, `"counter", version = 1`, `"teller", version = 2`, 1)
		y.Check(os.WriteFile(y.Dir+"/counter.lua", []byte(script), 0o600))
		y.says("root", "1", "script push DIR/counter.lua --force", "OK")
		y.adds("root", core.DefaultMachine, 1)
		cluster := y.Dir + "/early.snap"
		y.Check(os.Rename(y.save(core.DefaultMachine), cluster))
		for i, name := range []string{"ann", "bob"} {
			y.addUser(name, "--role admin")
			y.adds(name, core.DefaultMachine, 2+i)
		}
		y.says("root", "1", "user remove bob", "OK")
		y.addUser("bob", "--role admin")
		path := y.save(core.DefaultMachine)
		file = must(os.ReadFile(path))
		y.restoreLosing("a", path, 0)
		y.adds("root", "a", 1)
		y.adds("ann", "a", 2)
		y.adds("bob", "a", 4) // another user of that name

		y.Host(1).Kill()
		y.Restore([]core.NodeID{1}, cluster)
		y.Host(1).Start()
		y.Pass(5 * time.Second)
		y.addUser("ann", "--role admin")
		y.restoreLosing("a", path, 1)
		y.adds("root", "a", 1)
		y.adds("ann", "a", 4)

		y.says("root", "1", "access disable", "OK")
		y.restoreLosing("open", path, 2)
		y.wantAnswer("POST", y.url(1, "open", "/commands/add?k=n"), `200 {"value":4,`)
	})
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) { // the same steps give root the same index
		y := guarded(f)
		y.Check(os.WriteFile(y.Dir+"/other.snap", file, 0o600))
		y.restoreLosing("a", y.Dir+"/other.snap", 2)
		y.adds("root", "a", 4)
	})
}

func TestRestoreOfAllMachinesLosesKeysOnlyIfAsked(t *testing.T) {
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) {
		y := guarded(f)
		y.ask(directory.Request{Verb: directory.Create, Name: "a", Script: []byte(counter)})
		y.adds("root", "a", 1)
		y.says("root", "1", "cluster snapshot save DIR/all.tar", "OK")
		f.loseDisks([]core.NodeID{1}, y.Dir+"/all.tar", "not restored yet")
		y.says("root", "1", "access disable", "OK")
		y.says("root", "1", "machine restore --all DIR/all.tar", "add --lose-keys")
		y.says("root", "1", "machine restore --all DIR/all.tar --lose-keys", "OK restored=1")
	})
}
