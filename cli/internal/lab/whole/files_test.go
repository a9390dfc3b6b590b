package whole

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// passingPatterns are the other files that a node may have: snapshots, temporary files, and those
// that are set aside for an operator.
var passingPatterns = []string{
	"snapshots/*.snap", "retained/*.log", "retained/*.log.tmp", "recovery-token",
	"*.json.tmp", "recovery-token.tmp", "bbolt/log.bbolt.tmp", "snapshots/*.snap.tmp",
	"uploads/*.upload", "uploads/*.seed", "*.before-*.new", "written.?.tmp",
	"*.before-rejoin-*", "snapshots/*.before-rejoin-*", "*.before-????????",
	"snapshots/*.before-????????", "wal", "bbolt", "pebble", "*.copy", "*.new",
}

// passingFiles returns the files of a node that must have an end. All must be of a known kind.
func (f *fleet) passingFiles(h *Host) (files []string) {
	f.Pass(0)
	f.Check(fs.WalkDir(os.DirFS(h.Dir()), ".", func(file string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		if !isLasting(file) && !matchesAny(passingPatterns, file) {
			f.t.Errorf("%s is neither in lastingFiles nor in passingPatterns", file)
		}
		if !isLasting(file) && !groupFile.MatchString(file) {
			files = append(files, file)
		}
		return nil
	}))
	return files
}

// report returns what cluster why says of the nodes and the default machine.
func (f *fleet) report() diagnose.Report {
	nodes := []diagnose.Node{{Endpoint: "1"}, {Endpoint: "2"}, {Endpoint: "3"}}
	return diagnose.NewView(diagnose.Ask(f.t.Context(), f, nodes)).Report()
}

func TestNodeRemovesLeftoversOfCrashesAndOldTokens(t *testing.T) {
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) {
		h := f.Host(1)
		h.Kill()
		for _, file := range []string{
			"identity.json.tmp", "replicas.json.tmp", "recovered.json.tmp", "digests.json.tmp",
			"recovery-token.tmp", "wal.before-rejoin-7.new/lock", "uploads/1.upload", "uploads/9.seed",
		} {
			path := filepath.Join(h.Dir(), file)
			f.Check(os.MkdirAll(filepath.Dir(path), 0o700))
			f.Check(os.WriteFile(path, nil, 0o600))
		}
		written := time.Now().Add(5*time.Second - nodedir.RecoveryTokenTime)
		must(nodedir.WriteRecoveryToken(vfs.OS(), h.Dir(), written.UnixNano()))
		f.passingFiles(h)
		h.Start()
		for _, want := range []string{nodedir.RecoveryTokenName, ""} {
			f.Pass(4 * time.Second)
			if got := strings.Join(f.passingFiles(h), " "); got != want {
				t.Errorf("got the files %q, want %q", got, want)
			}
		}
	})
}

func TestOnlyTheAdvisedCommandRemovesWhatIsSetAside(t *testing.T) {
	store := "wal"
	adjust := func(c *server.Config) {
		if c.ID == 3 && store != "wal" {
			c.Store = server.Plugin{Name: store}
		}
	}
	withFleet(t, 3, adjust, func(t *testing.T, f *fleet) {
		h := f.Host(3)
		h.Stop()
		segments := must(filepath.Glob(filepath.Join(h.Dir(), "wal", "*.wal")))
		f.Check(os.WriteFile(segments[0], make([]byte, 4096), 0o600))
		must(datadir.Rejoin(h.Dir(), nil))
		h.Start()
		f.Pass(5 * time.Second)
		h.Stop()
		store = "bbolt"
		old := filepath.Join(f.Dir, "old")
		f.Check(os.CopyFS(old, os.DirFS(filepath.Join(h.Dir(), "wal"))))
		h.Start()
		h.Stop()
		// Earlier versions have kept the former store, and marked it.
		f.Check(os.Rename(old, filepath.Join(h.Dir(), "wal")))
		f.Check(os.WriteFile(filepath.Join(h.Dir(), "wal"+nodedir.StoreMark), nil, 0o600))
		h.Start()
		f.Pass(5 * time.Second)
		if len(f.passingFiles(h)) == 0 {
			t.Fatal("the node has removed what rejoin has set aside")
		}
		r := f.report()
		var remedies []diagnose.Remedy
		for _, n := range r.Notes {
			remedies = append(remedies, n.Remedies...)
		}
		for _, found := range r.Findings { // the disk of the test may be almost full
			remedies = append(remedies, found.Remedies...)
		}
		for _, remedy := range remedies {
			if s := remedy.Steps[len(remedy.Steps)-1]; s.Act == "delete_aside" {
				for _, path := range s.Command[3:] {
					f.Check(h.RemoveAll(path))
				}
			}
		}
		f.Pass(2 * time.Second)
		_, err := os.Stat(filepath.Join(h.Dir(), "wal"))
		if left := f.passingFiles(h); left != nil || err == nil || f.report().Notes != nil {
			t.Errorf("after %+v: got the files %q, and for the old store %v", r, left, err)
		}
		f.wantReady(3, "")
	})
}
