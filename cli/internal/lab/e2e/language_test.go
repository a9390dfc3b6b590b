package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/scripting"
)

// TestReleasedDataChangesLanguage starts nodes on data of the released version, which runs scripts
// in language 5, and changes between that and the newest language under load.
func TestReleasedDataChangesLanguage(t *testing.T) {
	dir := filepath.Join(unpack(t, "testdata/released/wal-68d9779.tar.gz"), "wal")
	c := released(t, dir, "wal")
	c.Client(t, "script", "push", corpus3(t, dir)).Want(t, exit.OK, "OK version=3")
	c.Client(t, "script", "upgrade").Want(t, exit.Refused, " cluster upgrade must run first")
	c.upgrade(t)

	y := newTally(t, c)
	y.patient(t)
	stop := y.load(t, 64)
	t.Cleanup(stop)
	for _, one := range []struct {
		command  string
		language uint32
	}{
		{"upgrade", scripting.NewestLanguage}, {"rollback", scripting.OldestLanguage},
		{"upgrade", scripting.NewestLanguage},
	} {
		y.more(t, 200)
		c.Client(t, "script", one.command).Want(t, exit.OK, "OK version=3 ")
		y.more(t, 200)
		c.runsIn(t, one.language)
		t.Logf("script %s: language %d, %d writes, none for %v at most", one.command, one.language,
			y.acknowledged(), y.longest())
	}
	stop()
	if len(y.unknown) > 0 {
		t.Errorf("%d writes have failed", len(y.unknown))
	}
	c.agree(t, y)
	reads(t, c, append(held, [2]string{"get after", "backup"}))
	c.sameReplay(t)
}

// TestReleasedBackupChangesLanguage restores a backup of the released version to a new cluster.
func TestReleasedBackupChangesLanguage(t *testing.T) {
	dir := filepath.Join(unpack(t, "testdata/released/wal-68d9779.tar.gz"), "wal")
	c := programs.Restored(t, 3, filepath.Join(dir, "backup.snap"))
	c.upgrade(t)
	c.Client(t, "script", "upgrade").Want(t, exit.OK, "OK version=2 ")
	c.runsIn(t, scripting.NewestLanguage)
	c.Client(t, "put", "after", "restore").Want(t, exit.OK, "OK leader=")
	c.Settled(t, 3)
	reads(t, c, append(held, [2]string{"get after", "restore"}))
}

// corpus3 writes the next version of the script in the data sets, which also counts numbers like
// testdata/tally.lua.
func corpus3(t *testing.T, dir string) string {
	t.Helper()
	tally := text(t, "testdata", "tally.lua")
	part := func(begin, end string) string {
		_, after, _ := strings.Cut(tally, begin)
		found, _, ok := strings.Cut(after, end)
		if !ok {
			t.Fatalf("testdata/tally.lua: nothing between %q and %q", begin, end)
		}
		return found
	}
	next := strings.NewReplacer("version = 2", "version = 3", "  migrate = ", "  -- migrate = ",
		"return {\n", "local tally = state.map(\"tally\")\nreturn {\n",
		"commands = {", "commands = {"+part("commands = {", "put ="),
		"queries = {", "queries = {"+part("queries = {", "  },"),
	).Replace(text(t, "testdata/released", "v2.lua"))
	return writeScript(t, dir, "v3.lua", next)
}

// upgrade waits until the leader has heard all nodes, and runs cluster upgrade.
func (c *Cluster) upgrade(t *testing.T) {
	t.Helper()
	var o Outcome
	Eventually(t, "cluster upgrade", func() bool {
		o = c.Client(t, "cluster", "upgrade")
		return o.Code == exit.OK || !strings.Contains(o.Out, "node ")
	})
	o.Want(t, exit.OK, "OK leader=")
}

// runsIn checks in a backup which version of the language the script runs in.
func (c *Cluster) runsIn(t *testing.T, language uint32) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "now.snap")
	c.Client(t, "cluster", "snapshot", "save", file).Want(t, exit.OK, "OK file=")
	check(t, programs.Start(t, c.Dir, "raft-client", "cluster", "snapshot", "inspect", file), exit.OK,
		fmt.Sprintf(", language %d, ", language))
}

// sameReplay stops all nodes and replays their logs, which must give the same digest.
func (c *Cluster) sameReplay(t *testing.T) {
	t.Helper()
	digests := map[string]bool{}
	for _, n := range c.nodes {
		n.Stop(t)
	}
	for _, n := range c.nodes {
		replay := programs.Start(t, c.Dir, "tidelock", "log", "replay", fmt.Sprint("node", n.ID))
		check(t, replay, exit.OK, "digest=")
		_, after, _ := strings.Cut(replay.Output(), "digest=")
		digest, _, _ := strings.Cut(after, " ")
		digests[digest] = true
	}
	if len(digests) != 1 {
		t.Errorf("log replay: got digests %v, want the same on all nodes", digests)
	}
}

// TestRecordedMistakesAreReplayed replays a released log that depends on every difference between
// versions 6 and 7 of the language.
func TestRecordedMistakesAreReplayed(t *testing.T) {
	const recorded = "../../../../scripting/testdata/language6"
	dir := unpack(t, recorded+"/node.tar.gz")
	replay := programs.Start(t, dir, "tidelock", "log", "replay", "node")
	check(t, replay, exit.OK, text(t, recorded, "replayed")+"\n"+
		`lost keys: index=5 switches.lua:58, row seen "holes": 7=true`)
}

// TestRecordedLogOfLanguage7IsReplayed is the same for the differences between versions 7 and 8.
func TestRecordedLogOfLanguage7IsReplayed(t *testing.T) {
	const recorded = "../../../../scripting/testdata/language7"
	dir := unpack(t, recorded+"/node.tar.gz")
	replay := programs.Start(t, dir, "tidelock", "log", "replay", "node")
	check(t, replay, exit.OK, text(t, recorded, "replayed"))
}
