package discovery

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// This file watches the data path of a waiting node. A volume may be mounted late, and a directory
// may be copied in file by file. From the first change on, the node neither joins nor founds a
// cluster. Once the path is at rest and complete, the node reads it again.

const (
	// settleTime is how long data must stay unchanged before the node uses it.
	settleTime = 5 * time.Second
	// emptySettleTime replaces settleTime for a data path without data.
	emptySettleTime = time.Second
	// maxListedFiles bounds the files of a data directory that are compared.
	maxListedFiles = 1 << 16
)

// ErrDataAppeared is returned by Join if the data path has got the directory of a node. Resume must
// follow.
var ErrDataAppeared = errors.New("data has appeared in the data path")

// listing summarizes a data path, so that a change shows.
type listing struct {
	root    fs.FileInfo // nil: the path is missing. A mount replaces it.
	sum     uint64      // of the names, sizes and times of the files of nodes
	hasData bool        // there is a directory nodeN, or a file of a node
	unowned string      // a data directory that has files, but no identity; empty: none
}

// arrival is the state of the data path of a waiting node.
type arrival struct {
	listing   listing   // at the last look
	isPending bool      // the path has changed since the holdings were read
	changed   time.Time // when the last change was seen
	failure   error     // of a start from the present listing; nil: there was none
}

// list returns the listing of the data path, without one directory. An error counts as content, so
// that its end is a change.
func list(c *Config, except string) (l listing) {
	l.root, _ = os.Stat(c.Path) // nil after an error
	sum := fnv.New64a()
	paths, err := dataDirectories(c)
	fmt.Fprintln(sum, err)
	for _, path := range paths {
		if path == except {
			continue
		}
		if path != c.Path {
			l.hasData = true
			fmt.Fprintln(sum, filepath.Base(path))
		}
		d, _ := readDirectory(c, path) // adopt reports the error
		if d != nil && d.Removed {
			l.hasData = true
			fmt.Fprintln(sum, d.Disk)
		} else if listFiles(sum, c, path, d) {
			l.hasData = true
			if d == nil {
				l.unowned = path
			}
		}
	}
	l.sum = sum.Sum64()
	return l
}

// listFiles describes the files of a data directory to w, and reports whether any has data. In the
// data path itself, it leaves out the files that are not those of a node.
func listFiles(w io.Writer, c *Config, dir string, d *directory) (hasFiles bool) {
	ownNames := []string{
		".", nodedir.IdentityName, nodedir.RunsName, nodedir.ReplicasName, c.Store,
		nodedir.Snapshots(""), nodedir.Retained(""),
	}
	if d != nil { // the log may be of another store, and be converted
		ownNames = append(ownNames, d.Store)
	}
	n := 0
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		top, _, _ := strings.Cut(name, "/")
		isOther := dir == c.Path && !slices.Contains(ownNames, top)
		switch n++; {
		case n > maxListedFiles:
			return fs.SkipAll
		case err != nil:
			return nil // the files appear once they can be read
		case e.IsDir() && isOther:
			return fs.SkipDir
		case e.IsDir(), isOther, name == "lock":
			return nil
		}
		if info, err := e.Info(); err == nil {
			isTemporary := vfs.IsIncidental(e.Name()) || filepath.Ext(name) == ".tmp"
			hasFiles = hasFiles || !isTemporary
			fmt.Fprintln(w, name, info.Size(), info.ModTime().UnixNano())
		}
		return nil
	})
	return hasFiles
}

// equals reports whether two listings show the same files in the same directory.
func (l listing) equals(other listing) bool {
	isSameRoot := l.root == nil && other.root == nil || os.SameFile(l.root, other.root)
	return isSameRoot && l.sum == other.sum
}

// look notes a change of the data path of a waiting node. The caller holds mu.
func (a *Agent) look() {
	if !a.isWaiting {
		return
	}
	if now := list(&a.config, ""); !now.equals(a.arrival.listing) {
		a.arrival = arrival{listing: now, isPending: true, changed: time.Now()}
		a.cause, a.reason = core.WaitsForData, a.describeArrival()
	}
}

// describeArrival says what the node waits for after a change. The caller holds mu.
func (a *Agent) describeArrival() string {
	if !a.arrival.listing.hasData {
		return fmt.Sprintf("%s has just changed, and is read again", absolute(a.config.Path))
	}
	return fmt.Sprintf("data has appeared in %s, and is used once it has not changed for %v",
		absolute(a.config.Path), settleTime)
}

// acceptOwnWrites makes the present files the ones that look compares with. A mount still shows.
// The caller holds mu.
func (a *Agent) acceptOwnWrites() {
	root := a.arrival.listing.root
	a.arrival.listing = list(&a.config, "")
	if root != nil {
		a.arrival.listing.root = root
	}
}

// WaitForRest declares that the node cannot start from the data that has appeared, whose copy may
// have paused. Join must follow, and returns ErrDataAppeared again after the next change.
func (a *Agent) WaitForRest(failure error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.isWaiting, a.arrival.isPending, a.arrival.failure = true, true, failure
}

// followPath reads the data path again if it has changed and come to rest. It returns what the node
// still waits for in the path; empty: nothing. Errors: ErrDataAppeared.
func (a *Agent) followPath() (reason string, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.look()
	r, quietTime := &a.arrival, emptySettleTime
	if r.listing.hasData {
		quietTime = settleTime
	}
	switch {
	case !r.isPending:
		return "", nil
	case time.Since(r.changed) < quietTime:
		return a.describeArrival(), nil
	}
	obstacle := r.failure
	if obstacle == nil {
		obstacle = a.adopt()
	}
	if obstacle != nil {
		return fmt.Sprintf("%s has changed, and cannot be used yet: %v", absolute(a.config.Path),
			obstacle), nil
	}
	r.isPending = false
	if a.holdings.current == nil {
		return "", nil
	}
	a.config.Log.Info("node starts from the data that has appeared", "data", a.holdings.current.path)
	return "", ErrDataAppeared
}

// adopt locks and reads the data path again. The old lock may be below a mount. The caller holds
// mu.
func (a *Agent) adopt() error {
	if err := errors.Join(a.unlockPath(), a.lockPath()); err != nil {
		return err
	}
	h, err := readHoldings(&a.config)
	if err := cmp.Or(err, h.checkFixedID(&a.config)); err != nil {
		return err
	}
	if dir := a.arrival.listing.unowned; dir != "" {
		return fmt.Errorf("%s has files, but no %s", dir, nodedir.IdentityName)
	}
	was := a.holdings.current
	if d := h.current; d != nil && (was == nil || was.Disk != d.Disk) {
		if err := d.checkComplete(a.config.FS); err != nil {
			return err
		}
	}
	a.holdings = h
	a.hold(h.current)
	return nil
}

// checkComplete returns an error if a directory lacks a part that a copy may still bring. After
// rejoin there is no log, and after a restore no incarnation.
func (d *directory) checkComplete(fsys vfs.FS) error {
	runs, err := nodedir.ReadRuns(nodedir.Corrected(fsys), d.path)
	if err != nil || d.Lost {
		return err
	}
	hasLog, err := nodedir.HasFiles(fsys, filepath.Join(d.path, d.Store))
	isRestored := d.History.After != 0 || d.RestoredLevel != 0
	switch {
	case err != nil:
		return err
	case !hasLog:
		return fmt.Errorf("%s has no log", d.path)
	case runs.Last == 0 && !isRestored:
		return fmt.Errorf("%s has no %s", d.path, nodedir.RunsName)
	}
	return nil
}

// LateDirectory returns the directory that a late mount has put in place of the node's own: another
// one of the same history.
func (a *Agent) LateDirectory() (path string, ok bool) {
	own := a.describe()
	h, err := readHoldings(&a.config)
	if d := h.current; err == nil && d != nil && d.History.ID == own.History && d.Disk != own.Disk {
		return d.path, true
	}
	return "", false
}

// errPathChanged is returned by claim if the data path has changed.
var errPathChanged = errors.New("the contents of the data path have just changed; the node reads " +
	"them again")

// claim writes the directory that prepare returns, and makes it the node's own, unless the data
// path changes before or meanwhile. The caller holds mu. Errors: errPathChanged, and those of
// prepare and of the disk.
func (a *Agent) claim(prepare func() (*directory, error)) (*directory, error) {
	a.look()
	if a.arrival.isPending {
		return nil, errPathChanged
	}
	d, err := prepare()
	if err != nil {
		return nil, err
	}
	before := list(&a.config, d.path)
	err = d.write(a.config.FS)
	if after := list(&a.config, d.path); before.root != nil && !after.equals(before) {
		a.look()
		return nil, errPathChanged
	}
	a.acceptOwnWrites()
	if err != nil {
		return nil, err
	}
	a.hold(d)
	return d, nil
}
