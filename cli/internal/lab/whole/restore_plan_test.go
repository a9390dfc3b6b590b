package whole

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/restore"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// slowOutput lets the cluster go on while a command prints a line.
type slowOutput struct {
	strings.Builder
	pause time.Duration
}

func (o *slowOutput) Write(p []byte) (int, error) {
	<-time.After(o.pause)
	return o.Builder.Write(p)
}

// wantPlan runs restore --plan for a directory of scheduled backups, with a pause after each line.
func wantPlan(t *testing.T, dir string, pause time.Duration, code exit.Code, texts ...string) {
	t.Helper()
	out, notes := &slowOutput{pause: pause}, new(strings.Builder)
	s := program.Streams{Out: out, Err: notes}
	got := program.Run(t.Context(), s, restore.New(s), []string{"restore", "file://" + dir, "--plan"})
	all := out.String() + notes.String()
	for _, text := range texts {
		if got != code || !strings.Contains(all, text) {
			t.Errorf("got code %d, %s\nwant %d, %q", got, all, code, text)
		}
	}
}

func TestPlanOfARestoreFindsDamageMissingMachinesAndGaps(t *testing.T) {
	dir := t.TempDir() + "/backups"
	backups := func(c *server.Config) {
		c.Backup = &archive.Schedule{Bucket: archive.Dir(dir), Every: time.Hour, LogLag: 2 * time.Second}
	}
	withHosting(t, Options{Nodes: 3, Adjust: backups}, func(t *testing.T, h hosting) {
		h.CreateMachine("a", adder, 3)
		h.CreateMachine("b", adder, 3)
		h.Pass(11 * time.Second)
		for i := range 4 {
			h.add(1, "a", i+1)
			h.Pass(3 * time.Second)
		}
		digest := must(h.Host(1).Machine(t.Context(), "a")).Status().Groups[0].Digest
		for _, id := range h.Running() {
			h.Host(id).Kill()
		}
		h.Pass(2 * time.Minute)
		wantPlan(t, dir, 0, exit.OK, "OK machines=3", fmt.Sprint("digest=", digest))

		flipAll := func(folder string) (err error) {
			for _, path := range must(filepath.Glob(folder + "/*.json")) {
				err = errors.Join(err, flipLateByte(path))
			}
			return err
		}
		for _, c := range []struct {
			files string
			spoil func(string) error
			want  []string
		}{
			{"machines/a/*.snap", flipLateByte, []string{"a: FAILED", "b: index="}},
			{"machines/a/log/*/*.log", flipLateByte, []string{"a: FAILED", "b: index="}},
			{"machines/a/log/*/*.log", os.Remove, []string{"a: FAILED", "gap", "b: index="}},
			{"machines/a", os.RemoveAll, []string{"a: FAILED", "b: index="}},
			{"*.snap", flipLateByte, []string{"checksum"}},
			{"directory", flipAll, []string{"machines may be missing"}},
		} {
			copied := t.TempDir()
			h.Check(os.CopyFS(copied, os.DirFS(dir)))
			files := must(filepath.Glob(filepath.Join(copied, c.files)))
			if len(files) == 0 {
				t.Fatalf("no file matches %s", c.files)
			}
			h.Check(c.spoil(files[(len(files)-1)/2]))
			wantPlan(t, copied, 0, exit.Corrupt, c.want...)
		}
	})
}

func TestPlanOfARestoreFailsForDamageThatARestoreBypasses(t *testing.T) {
	dir := t.TempDir()
	backups := func(c *server.Config) {
		c.Backup = &archive.Schedule{Bucket: archive.Dir(dir), Every: time.Minute, LogLag: time.Second}
	}
	withHosting(t, Options{Nodes: 1, Adjust: backups}, func(t *testing.T, h hosting) {
		h.CreateMachine("a", adder, 1)
		for i := range 8 {
			h.add(1, "a", i+1)
			h.Pass(20 * time.Second)
		}
		h.Host(1).Kill()
		files := must(filepath.Glob(dir + "/machines/a/*.snap"))
		h.Check(flipLateByte(files[len(files)-1]))
		wantPlan(t, dir, 0, exit.Corrupt, "a restore still works")
	})
}

// flipLateByte changes a byte in the second half of a file.
func flipLateByte(path string) error {
	data := must(os.ReadFile(path))
	data[len(data)*3/4] ^= 1
	return os.WriteFile(path, data, 0o600)
}

func TestPlanOfARestorePassesWhileTheClusterWritesPrunesCreatesAndDrops(t *testing.T) {
	for _, lag := range []time.Duration{0, 2 * time.Second} {
		dir := t.TempDir()
		backups := func(c *server.Config) {
			c.Backup = &archive.Schedule{
				Bucket: archive.Dir(dir), Every: 10 * time.Second, Keep: 1, LogLag: lag,
			}
		}
		withHosting(t, Options{Nodes: 3, Adjust: backups}, func(t *testing.T, h hosting) {
			h.CreateMachine("a", adder, 3)
			h.Pass(11 * time.Second)
			var tests sync.WaitGroup
			for i := range 8 {
				h.CreateMachine(fmt.Sprint("t", i), adder, 3)
				h.add(1, "a", i+1)
				h.Pass(time.Second)
				tests.Go(func() { wantPlan(t, dir, time.Duration(i)*time.Second, exit.OK, "OK machines=") })
				h.Pass(2 * time.Second)
				if i%2 == 0 {
					h.Check(h.Ask(1, directory.Request{Verb: directory.Drop, Name: fmt.Sprint("t", i)}, nil))
				}
			}
			tests.Wait()
		})
	}
}
