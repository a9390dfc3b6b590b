package datadir

import (
	"os"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// TestMoveOfAnEarlierReleaseLeavesOneDirectoryInUse after each of its writes of an identity.
func TestMoveOfAnEarlierReleaseLeavesOneDirectoryInUse(t *testing.T) {
	const source, target = 0, 1
	for name, c := range map[string]struct {
		marked []int
		used   int
	}{
		"the target is marked":          {[]int{target}, source},
		"both are, and the source runs": {[]int{source, target}, source},
		"both are, and the target runs": {[]int{source, target}, target},
		"finished":                      {[]int{source}, target},
	} {
		dirs := []string{t.TempDir(), t.TempDir()}
		n := runForTest(t, server.Config{ID: 1, Dir: dirs[source], Store: smallSegments})
		n.do(t, core.RequestCommand, "put", "k", "v")
		n.close(t)
		noError(t, os.CopyFS(dirs[target], os.DirFS(dirs[source])))
		for _, i := range c.marked {
			owner := must(nodedir.ReadIdentity(vfs.OS(), dirs[i]))
			owner.MovedTo = "wal:" + dirs[1-i]
			noError(t, owner.Write(vfs.OS(), dirs[i]))
		}
		n = runForTest(t, server.Config{ID: 1, Dir: dirs[c.used], Store: smallSegments})
		if got := n.do(t, core.RequestQuery, "get", "k"); got != "v" {
			t.Errorf("%s: got %v", name, got)
		}
		n.close(t)
		left := dirs[1-c.used]
		_, startErr := server.Start(t.Context(), server.Config{ID: 1, Dir: left})
		_, rejoinErr := Rejoin(left, nil)
		_, recoverErr := Recover(RecoverRequest{Paths: []string{left}})
		_, describeErr := Describe(left, nil)
		for _, err := range []error{startErr, rejoinErr, recoverErr, describeErr} {
			if err == nil || !strings.Contains(err.Error(), "starts with --store wal --data") {
				t.Errorf("%s: got %v", name, err)
			}
		}
	}
}
