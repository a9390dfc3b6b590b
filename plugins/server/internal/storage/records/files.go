package records

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// maxAsideNames bounds core.DiskUsage.SetAsideNames.
const maxAsideNames = 64

// The patterns of names in a data directory.
const (
	recordPattern = `(identity|incarnation|heard|replicas|recovered|recovering|digests)\.json|` +
		`backups\.json|written\.\d|recovery-token|described`
	asidePattern = `.+\.before-(rejoin-\d+|[0-9a-f]{8})`
)

var (
	smallName    = quote.Pattern(`^(` + recordPattern + `|lock|reserve|reserve\.start)$`)
	asideName    = quote.Pattern(`^` + asidePattern + `$`)
	unfinished   = quote.Pattern(`^(` + recordPattern + `)\.tmp$`)
	partialAside = quote.Pattern(`^` + asidePattern + `\.new$`)
	nonLetters   = quote.Pattern(`\PL+`)
)

// RemoveLeftovers removes what a crash has left in a data directory, which is locked: records that
// were being replaced, and incomplete copies of rejoin and recover. The store, the snapshots and
// the uploads remove their own when they are opened.
func RemoveLeftovers(fsys vfs.FS, dir string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		switch path := filepath.Join(dir, e.Name()); {
		case unfinished().MatchString(e.Name()):
			err = errors.Join(err, fsys.Remove(path))
		case partialAside().MatchString(e.Name()):
			err = errors.Join(err, os.RemoveAll(path))
		}
	}
	return err
}

// RemoveExpiredToken removes the recovery token of a data directory unless it is valid at a Unix
// time in nanoseconds. It leaves a file that is no token.
func RemoveExpiredToken(fsys vfs.FS, dir string, now int64) error {
	path := filepath.Join(dir, nodedir.RecoveryTokenName)
	if _, err := fsys.Size(path); err != nil {
		return nil // there is none
	}
	if token, err := nodedir.ReadRecoveryToken(fsys, dir, now); token != "" || err != nil {
		return nil // the guard reports the error
	}
	return fsys.Remove(path)
}

// Layout says which directories of a data directory hold logs.
type Layout struct {
	Dir    string
	Store  string   // the one that the identity names
	Stores []string // the names of stores whose directories may lack a nodedir.StoreMark
}

// survey is a run of Layout.Usage.
type survey struct {
	Layout
	root  fs.FileInfo
	usage core.DiskUsage
	aside []asideFile
}

type asideFile struct {
	name  string
	bytes uint64
}

// Usage adds up the files of the node, without the fields Dir and Machines. It omits what it cannot
// read, and does not enter the directories of other programs.
func (l Layout) Usage() *core.DiskUsage {
	root, err := os.Stat(l.Dir)
	if err != nil {
		return nil
	}
	s, snapshots := survey{Layout: l, root: root}, nodedir.Snapshots("")
	names := s.list(".")
	for _, name := range names {
		switch {
		case name == l.Store:
			s.add(&s.usage.Log, name)
		case name == snapshots:
			s.addSnapshots(name)
		case name == nodedir.UploadsName:
			s.add(&s.usage.Uploads, name)
		case smallName().MatchString(name), s.isMark(name):
			s.add(&s.usage.Rest, name)
		case s.holds(name, l.Store), s.holds(name, snapshots):
		case asideName().MatchString(name), s.isUnusedStore(name):
			s.addAside(name)
		case s.isRenamed(name, names): // log purge warns of it, but why does not advise to remove it
			s.add(&s.usage.SetAside, name)
		}
	}
	slices.SortStableFunc(s.aside, func(a, b asideFile) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, f := range s.aside[:min(len(s.aside), maxAsideNames)] {
		s.usage.SetAsideNames = append(s.usage.SetAsideNames, f.name)
	}
	return new(s.usage)
}

func (s *survey) path(name string) string { return filepath.Join(s.Dir, name) }

func (s *survey) list(dir string) (names []string) {
	entries, _ := os.ReadDir(s.path(dir))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// isUnusedStore reports whether a name other than that of the store is a directory that an earlier
// version has left when it changed the store: the source, or an unfinished copy or target.
func (s *survey) isUnusedStore(name string) bool {
	store := strings.TrimSuffix(strings.TrimSuffix(name, ".copy"), ".new")
	isStore := slices.Contains(s.Stores, store) || s.isMark(store+nodedir.StoreMark)
	return isStore && len(s.list(name)) > 0
}

// isRenamed reports whether one of the names in the data directory is a directory that the operator
// has named after a store or the snapshots, such as wal.old or old-wal.
func (s *survey) isRenamed(name string, names []string) bool {
	known := append([]string{s.Store, nodedir.Snapshots("")}, s.Stores...)
	for _, other := range names {
		if s.isMark(other) {
			known = append(known, strings.TrimSuffix(other, nodedir.StoreMark))
		}
	}
	words := func(name string) string { return nonLetters().ReplaceAllString(" "+name+" ", " ") }
	isInName := func(k string) bool { return k != "" && strings.Contains(words(name), words(k)) }
	return slices.ContainsFunc(known, isInName) && len(s.list(name)) > 0
}

func (s *survey) isMark(name string) bool {
	if !strings.HasSuffix(name, nodedir.StoreMark) {
		return false
	}
	info, err := os.Lstat(s.path(name))
	return err == nil && info.Mode().IsRegular() && info.Size() == 0
}

// holds reports whether the directory inUse is a link that leads to or into another.
func (s *survey) holds(other, inUse string) bool {
	return nodedir.Holds(s.path(other), s.path(inUse))
}

func (s *survey) addSnapshots(dir string) {
	for _, name := range s.list(dir) {
		if path := filepath.Join(dir, name); asideName().MatchString(name) {
			s.addAside(path)
		} else {
			s.add(&s.usage.Snapshots, path)
		}
	}
}

func (s *survey) addAside(name string) {
	before := s.usage.SetAside.Bytes
	s.add(&s.usage.SetAside, name)
	s.aside = append(s.aside, asideFile{name, s.usage.SetAside.Bytes - before})
}

// add adds a file, or a directory with its files, unless it is on another file system. It follows
// no link but name itself.
func (s *survey) add(total *core.FileTotal, name string) {
	if info, err := os.Stat(s.path(name)); err == nil && isSameDevice(info, s.root) {
		addTree(total, s.path(name), info)
	}
}

func addTree(total *core.FileTotal, path string, info fs.FileInfo) {
	total.Files++
	if !info.IsDir() {
		total.Bytes += uint64(info.Size())
		return
	}
	entries, _ := os.ReadDir(path)
	for _, e := range entries {
		if inner, err := e.Info(); err == nil {
			addTree(total, filepath.Join(path, e.Name()), inner)
		}
	}
}
