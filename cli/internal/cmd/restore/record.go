package restore

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/resolve"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// maxRecord is the maximum size of a record, in bytes.
const maxRecord = 64 << 20

// record is the content of nodedir.RestoreRecord.
type record struct {
	Asked   asked  `json:"asked"`
	Content string `json:"content"`       // see contentOf
	URL     string `json:"url,omitempty"` // see resolve.Cluster

	// These describe the default machine in the backup.
	Index  core.Index `json:"index"`
	Time   int64      `json:"time_ns"`
	Digest uint64     `json:"digest,string"`
	Notes  string     `json:"notes,omitempty"` // lines for the operator

	Machines []copied         `json:"machines,omitempty"`
	Lacks    []backupset.Lack `json:"lacks,omitempty"`
	Doubt    string           `json:"doubt,omitempty"` // see resolve.Cluster
	// IsListed says that the cluster began with these machines in directory.Directory.Unrestored.
	IsListed bool `json:"listed"`

	Finished time.Time `json:"finished,omitzero"` // when all machines served

	dir string // the data directory
}

// copied is a machine whose backup lies beside the record, until the restore has finished.
type copied struct {
	backupset.Machine
	Number int `json:"number"` // of the file
}

// asked is what a command line has asked for.
type asked struct {
	Source string `json:"source,omitempty"` // a URL, an absolute path or "-"; empty: see Flags
	Flags  string `json:"flags,omitempty"`  // those that choose the state, each after a space
}

// String returns the arguments.
func (a asked) String() string {
	if a.Source == "" {
		return strings.TrimSpace(a.Flags)
	}
	return quote.Shell(a.Source) + a.Flags
}

// copyIn returns the file of a copied machine.
func copyIn(dir string, number int) string {
	return filepath.Join(dir, fmt.Sprint(number, ".snap"))
}

func readRecord(dir string) (*record, error) {
	rec, path := &record{dir: dir}, nodedir.RestoreRecord(dir)
	content, err := vfs.ReadFile(vfs.OS(), path, maxRecord)
	if err != nil {
		return nil, fmt.Errorf("read the record of the restore: %w", err)
	}
	if err := json.Unmarshal(content, rec); err != nil {
		return nil, &core.CorruptError{Path: path, Offset: -1, Err: err}
	}
	return rec, nil
}

func (r *record) write() error {
	content, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the record of the restore: %w", err)
	}
	return vfs.WriteFile(vfs.OS(), nodedir.RestoreRecord(r.dir), append(content, '\n'))
}

// sources returns the named machines of the backup, including those that it lacks.
func (r *record) sources() (all []resolve.Machine) {
	dir := filepath.Dir(nodedir.RestoreRecord(r.dir))
	for _, m := range r.Machines {
		all = append(all, resolve.InFile(m.Machine, copyIn(dir, m.Number)))
	}
	for _, lack := range r.Lacks {
		all = append(all, resolve.Machine{
			Machine: backupset.Machine{Name: lack.Name}, Lack: errors.New(lack.Reason),
		})
	}
	return all
}

// finish records that the restore has finished, and deletes the copies.
func (r *record) finish() error {
	if r.Finished.IsZero() {
		r.Finished = time.Now().UTC()
		if err := r.write(); err != nil {
			return err
		}
	}
	dir := filepath.Dir(nodedir.RestoreRecord(r.dir))
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if filepath.Ext(e.Name()) == ".snap" {
			err = errors.Join(err, os.Remove(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// asked returns the source and the moment as they were typed, so that --at 10m equals itself later.
func (r online) asked() (a asked, err error) {
	for _, name := range []string{"from", "at", "before"} {
		value := fmt.Sprint(r.flags.Value(name))
		isImplied := name == "at" && value == moment.Latest && r.isLocation()
		if r.flags.IsSet(name) && !isImplied {
			a.Flags += fmt.Sprintf(" --%s %s", name, quote.Shell(value))
		}
	}
	if r.ResetTime {
		a.Flags += " --reset-time"
	}
	switch {
	case strings.Contains(r.File, "://"):
		schedule, name, err := backupurl.Parse(r.File, os.Getenv)
		if err != nil {
			return a, exit.Usagef("restore: %w", err)
		}
		a.Source = backupurl.OfFile(schedule, name)
	case r.File == "" || r.File == "-":
		a.Source = r.File
	default:
		a.Source, err = filepath.Abs(r.File)
	}
	return a, err
}

// isLocation reports whether the source is a URL that names no single backup.
func (o Options) isLocation() bool {
	_, name, err := backupurl.Parse(o.File, os.Getenv)
	return isURL(o.File) && err == nil && name == ""
}

// contentOf returns a digest of the histories and indexes of the machines in a source.
func contentOf(c *resolve.Cluster) string {
	sum := sha256.New()
	for _, m := range append([]resolve.Machine{c.Default}, c.Machines...) {
		fmt.Fprintln(sum, m.Name, m.History, m.Index)
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// checkSameSource refuses a repetition that asks for another state than the record of a directory
// has. A file counts by its content. Other sources go on changing, so they count by their names.
func (r online) checkSameSource(ctx context.Context, dir string) error {
	rec, err := readRecord(dir)
	got, invalid := r.asked()
	if err = cmp.Or(err, invalid); err != nil {
		return err
	}
	isSame, want := got == rec.Asked, rec.Asked.String()
	info, err := os.Stat(r.File)
	isInput, isFile := r.File == "-", err == nil && !info.IsDir()
	hasContent := isInput || isFile
	if hasContent && got.Flags == rec.Asked.Flags {
		c, err := r.open(ctx)
		if err != nil {
			return err
		}
		defer c.Close()
		if isSame {
			want += " with the content that it had then"
		}
		isSame = contentOf(c) == rec.Content
	}
	if isSame {
		return nil
	}
	return exit.Usagef("this cluster was founded by the restore of another source or moment: got %v, "+
		"want %s. To begin anew, %s", got, want, rec.anew())
}

// emptyNodes says how to get rid of a cluster.
const emptyNodes = "stop all nodes, move their directories away, and start them again"

// anew says how to replace the restored cluster, whose backups continue those of the original.
func (r *record) anew() string {
	const trap = emptyNodes + ". If this cluster has made scheduled backups, their URL without a " +
		"file now leads to this attempt. For the newest state of the original cluster"
	if r.URL == "" {
		return trap + ", add one of its backups to the URL, and --at latest; restore --plan names one"
	}
	return trap + ": " + backupurl.LatestOf(r.URL)
}
