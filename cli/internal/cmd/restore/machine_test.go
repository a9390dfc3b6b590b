package restore

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
)

func init() { gomachine.Register(gomachine.Spec{Name: "ledger", State: 0}) }

// fileInGo writes a backup of a machine in Go at a feature level.
func fileInGo(t *testing.T, name string, level core.FeatureLevel) string {
	t.Helper()
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	inner, err := gomachine.New(gomachine.Spec{Name: name, State: 7})
	check(err)
	snapshot, err := session.Wrap(inner).Snapshot()
	check(err)
	meta := backup.Meta{Cluster: 99, Node: 1, Group: core.DefaultGroup, Plugin: name}
	meta.History.ID, meta.Snapshot.Position = 5, core.Position{Term: 1, Index: 3}
	members := core.Membership{Members: []core.Member{{ID: 1, Role: core.Voter}}}
	members = members.Place(func(core.Member) core.DiskID { return 1 })
	meta.Snapshot.Membership = members.AtLevel(level)
	var content bytes.Buffer
	w, err := backup.NewWriter(&content, meta)
	check(err)
	_, err = snapshot.WriteTo(w)
	check(errors.Join(err, w.Close()))
	path := filepath.Join(t.TempDir(), "file.snap")
	check(os.WriteFile(path, content.Bytes(), 0o600))
	return path
}

func TestRestoreTakesTheMachineFromTheBackup(t *testing.T) {
	config := filepath.Join(t.TempDir(), "tidelock.ini")
	if err := os.WriteFile(config, []byte("machine = lua\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		machine, flag string
		code          exit.Code
		want          string
	}{
		{"ledger", "--output=table", exit.OK, "OK "},
		{"ledger", "--machine=ledger", exit.OK, "OK "},
		{"ledger", "--machine=lua", exit.Usage, "machine ledger, but --machine is lua"},
		{"ledger", "--config=" + config, exit.Usage, "machine ledger, but --machine is lua"},
		{"absent", "--output=table", exit.Usage, "machine absent, which this binary lacks"},
	} {
		for _, level := range []core.FeatureLevel{core.LevelBackup9, core.LevelBackup10} {
			path, dir := fileInGo(t, c.machine, level), t.TempDir()
			for _, how := range []string{"--plan", "--data=" + dir} {
				code, out := runLine(path, how, c.flag, "--id=1", "--cluster=second")
				if code != c.code || !strings.Contains(out, c.want) || strings.Contains(out, "corrupt") {
					t.Errorf("%+v at level %d, %s: got code %d, %s", c, level, how, code, out)
				}
			}
			owner, err := nodedir.ReadIdentity(vfs.OS(), dir)
			if isRestored := err == nil; isRestored != (c.code == exit.OK) {
				t.Errorf("%+v at level %d: the identity has error %v", c, level, err)
			} else if isRestored && owner.Machine != c.machine {
				t.Errorf("%+v at level %d: the directory has machine %q", c, level, owner.Machine)
			}
		}
	}
}
