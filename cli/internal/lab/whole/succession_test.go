package whole

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/restore"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server"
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

		for _, mistake := range []string{"--data " + data, "--before 9999 --data " + data + "-2"} {
			line := fmt.Sprintf("restore %s --cluster drill --id 1 --backup %[1]s --old-cluster-gone %s",
				l.url, mistake)
			if code, got := runLocal(t, restore.New, strings.Fields(line)...); code == exit.OK {
				t.Errorf("%s: got %s, want a refusal, which takes no URL over", mistake, got)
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

// The drill runs under production's name, so it may write to the URL. The next backup of production
// is not due within the test.
func TestIdleProductionIsNotSucceededByADrill(t *testing.T) {
	dir := t.TempDir()
	withFleet(t, 1, func(c *server.Config) {
		s, _, _ := backupurl.Parse("file://"+dir, os.Getenv)
		s.Auditor = &backupurl.Auditor{Schedule: s}
		c.Backup = &s
	}, func(t *testing.T, f *fleet) {
		f.CreateMachine("shop", teller, 1)
		l, h := location{f, operator{f.Cluster}, dir, "file://" + dir}, f.Host(1)
		l.write("production")
		h.Kill()
		disk, name, aside := filepath.Join(t.TempDir(), "disk"), l.name, t.TempDir()
		l.Check(os.CopyFS(disk, os.DirFS(h.Dir())))
		l.restore(l.url)
		l.write("drill")
		drill := l.newest()
		h.Kill()
		l.move(drill.History, dir, aside)
		h.LoseDisk()
		l.name = name
		l.Check(os.CopyFS(h.Dir(), os.DirFS(disk)))
		h.Start()
		l.Pass(time.Minute)

		// The first backup of the drill appears after the last entry of production.
		again := filepath.Base(location{f, l.o, aside, ""}.backUpAgain(drill))
		for _, file := range []string{again, again + ".sha256"} {
			l.Check(os.Rename(filepath.Join(aside, file), filepath.Join(dir, file)))
		}
		l.Pass(5*time.Minute + time.Second)
		wantPlan(t, dir, 0, exit.Usage, "has a fork", "give the cluster that you keep a new backup URL")
		backups := len(must(archive.List(t.Context(), archive.Dir(dir))))
		l.Pass(10 * time.Minute)
		l.o.says("1", "cluster why", "backup_url_shared")
		if got := len(must(archive.List(t.Context(), archive.Dir(dir)))); got != backups {
			t.Errorf("got %d backups, want %d: one more is enough", got, backups)
		}
	})
}
