package whole

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/restore"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// runLocal runs a command that needs no cluster.
func runLocal(
	t *testing.T, command func(program.Streams) *cli.Command, words ...string,
) (exit.Code, string) {
	var out strings.Builder
	s := program.Streams{Out: &out, Err: &out}
	code := program.Run(t.Context(), s, command(s), words)
	return code, out.String()
}

func TestDrillLeavesTheBackupsOfProductionAlone(t *testing.T) {
	withLocation(t, func(t *testing.T, l location, _ bool) {
		l.write("production")
		h, data := l.Host(1), filepath.Join(t.TempDir(), "drill")
		h.Kill()
		before := filesIn(l.dir)
		for _, c := range []struct {
			flags, want string
			code        exit.Code
		}{
			{"--backup " + l.url, "add --old-cluster-gone", exit.Usage},
			{"--old-cluster-gone", "but none is set", exit.Usage},
			{"--backup " + l.url + "-of-drill", "OK node=1", exit.OK},
		} {
			line := fmt.Sprintf("restore %s --cluster drill --id 1 --data %s %s", l.url, data, c.flags)
			code, got := runLocal(t, restore.New, strings.Fields(line)...)
			if code != c.code || !strings.Contains(got, c.want) {
				t.Errorf("%s: got code %d, %s", c.flags, code, got)
			}
		}

		h.backupURL = "" // the restore has no URL, and the node gets that of production
		l.loseDisks([]core.NodeID{1}, l.url, "OK node=1")
		l.o.says("1", "machine restore --all "+l.url, "OK restored=1")
		l.write("drill")
		l.o.says("1", "cluster why", "give this cluster another backup URL")
		if after := filesIn(l.dir); !slices.Equal(after, before) {
			t.Errorf("got the files %q, want %q", after, before)
		}

		l.restore(l.url)
		l.o.says("1", "get k", "default-production")
		l.write("successor")
		l.Pass(time.Second)
		l.want("latest", "successor")
	})
}
