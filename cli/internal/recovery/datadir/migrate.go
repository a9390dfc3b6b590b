package datadir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
)

// Place is a store in a data directory.
type Place struct {
	Store string
	Dir   string
}

// String returns the store and directory as on the command line: wal:data/node1.
func (p Place) String() string { return p.Store + ":" + p.Dir }

// path returns the directory of the store's files.
func (p Place) path() string { return filepath.Join(p.Dir, p.Store) }

// Suffixes of temporary directories.
const (
	copySuffix = ".copy" // of a copy of the source, which stays as it is
	newSuffix  = ".new"  // of the target until it is complete
)

// migration moves a store. Both data directories are locked.
type migration struct {
	fs       vfs.FS
	from, to Place
	stores   Stores
	owner    nodedir.Identity
	locks    []io.Closer
	scratch  string // directory of the copies
	dry      bool
	former   *nodedir.Identity // of the target, if the node has left it and now returns
	meter    *progress.Meter
}

// Migrate copies the data of a stopped node to another store, in the same data directory or in
// another one. The log of the source does not change. The identity names the target only after the
// data were read back and compared. A node that has not run since returns to its former directory
// without a copy. With dry, nothing is written: the source is read, and compared with the target if
// that has data. Errors: exit.ErrUsage, core.ErrCorrupt.
func Migrate(
	ctx context.Context, from, to Place, stores Stores, dry bool, meter *progress.Meter,
) (nodedir.Amount, error) {
	defer meter.Clear()
	m := &migration{
		fs: vfs.OS(), from: from, to: to, stores: stores, scratch: to.Dir, dry: dry, meter: meter,
	}
	for _, p := range []Place{from, to} {
		options, err := stores.options(p.Store)
		if err == nil {
			err = plugins.Validate(plugins.Store, p.Store, options)
		}
		if err != nil {
			return nodedir.Amount{}, err
		}
	}
	err := m.begin()
	var r nodedir.Amount
	if err == nil {
		r, err = m.run(ctx)
		err = errors.Join(err, m.clean())
	}
	if errors.Is(err, nodedir.ErrDifferent) {
		err = exit.Mark(err, core.ErrCorrupt)
	}
	return r, closeAll(err, m.locks...)
}

// directories returns the number of data directories.
func (m *migration) directories() int {
	if filepath.Clean(m.from.Dir) == filepath.Clean(m.to.Dir) {
		return 1
	}
	return 2
}

// clean removes temporary directories, also those of an earlier migration that failed.
func (m *migration) clean() error {
	if m.dry || m.former != nil {
		return os.RemoveAll(m.scratch)
	}
	return errors.Join(os.RemoveAll(m.copied(m.from.Store)), os.RemoveAll(m.to.path()+newSuffix))
}

// begin locks the directories, and checks the source and the target.
func (m *migration) begin() error {
	var err error
	if m.owner, err = readOwner(m.fs, m.from.Dir); err != nil {
		return err
	}
	dirs := []string{m.from.Dir, m.to.Dir}[:m.directories()]
	for _, dir := range dirs {
		if err := m.lock(dir); err != nil {
			return err
		}
	}
	if len(dirs) == 1 && m.from.Store == m.to.Store {
		return exit.Usagef("%v is both source and target", m.from)
	}
	moved := m.dry && m.owner.Store == m.to.Store
	if m.owner.Store != m.from.Store && !moved {
		return exit.Usagef("%s belongs to a node whose log is kept by store %s, not %s",
			m.from.Dir, m.owner.Store, m.from.Store)
	}
	if !m.dry {
		if err := m.checkMoves(); err != nil {
			return err
		}
	}
	if m.dry || m.former != nil {
		m.scratch, err = os.MkdirTemp("", "tidelock-migrate-")
		return err
	}
	if m.owner, err = m.owner.DeleteUnused(m.fs, m.from.Dir); err != nil {
		return err
	}
	if len(dirs) == 1 {
		return checkEmpty(m.to.path())
	}
	return checkEmpty(m.to.Dir, m.copied(m.from.Store), m.to.path()+newSuffix)
}

func (m *migration) lock(dir string) error {
	if _, err := os.Stat(dir); m.dry && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := m.fs.MkdirAll(dir); err != nil {
		return fmt.Errorf("make %s: %w", dir, err)
	}
	held, err := lock(m.fs, dir)
	if err == nil {
		m.locks = append(m.locks, held)
	}
	return err
}

func (m *migration) run(ctx context.Context) (r nodedir.Amount, err error) {
	if m.former != nil {
		return m.moveBack(ctx)
	}
	if !m.dry { // first, because the copy may need their space
		if err := m.clean(); err != nil {
			return r, fmt.Errorf("remove the files of an earlier attempt: %w", err)
		}
	}
	store, err := m.openCopy(ctx, m.from.Store, m.from.path())
	if err != nil {
		return r, fmt.Errorf("open %v: %w", m.from, err)
	}
	defer func() { err = closeAll(err, store) }()
	switch src := m.source(store); {
	case m.dry:
		return m.compare(ctx, src)
	case m.directories() == 1:
		return m.convert(ctx, src)
	default:
		return m.move(ctx, src)
	}
}

// source returns a store whose progress the meter shows.
func (m *migration) source(store core.Store) nodedir.Source {
	return nodedir.Source{Store: store, Progress: func(step string, done, total int64) {
		m.meter.Step(step+" the log", total, progress.Entries)
		m.meter.Set(done)
	}}
}

// target returns a function that opens the target's store at a path.
func (m *migration) target(path string) func() (core.Store, error) {
	return func() (core.Store, error) { return m.stores.open(m.owner, m.to.Store, path) }
}

// compare compares src with the target, if that has data.
func (m *migration) compare(ctx context.Context, src nodedir.Source) (nodedir.Amount, error) {
	if checkEmpty(m.to.path()) == nil {
		return src.Measure(ctx)
	}
	dst, err := m.openCopy(ctx, m.to.Store, m.to.path())
	if err != nil {
		return nodedir.Amount{}, fmt.Errorf("open %v: %w", m.to, err)
	}
	r, err := src.Compare(ctx, dst)
	return r, closeAll(err, dst)
}

// convert converts the log as a node does at its start, but keeps the old log, and marks it.
func (m *migration) convert(ctx context.Context, src nodedir.Source) (nodedir.Amount, error) {
	r, err := src.Convert(ctx, m.fs, m.to.Dir, m.to.Store, m.target(m.to.path()))
	if err == nil {
		err = vfs.WriteFile(m.fs, m.from.path()+nodedir.StoreMark, nil)
	}
	if err != nil {
		return r, fmt.Errorf("convert %v: %w", m.from, err)
	}
	m.owner.Store = m.to.Store
	return r, m.owner.Write(m.fs, m.to.Dir)
}

// move copies the log and all other files to another data directory, and hands the node over.
func (m *migration) move(ctx context.Context, src nodedir.Source) (nodedir.Amount, error) {
	building := m.to.path() + newSuffix
	r, err := src.Clone(ctx, m.target(building))
	if err != nil {
		return r, fmt.Errorf("the data stays in %v: copy to %v: %w", m.from, m.to, err)
	}
	if err := m.copySnapshots(src.Store); err != nil {
		return r, fmt.Errorf("copy snapshots: %w", err)
	}
	if err := m.fs.Rename(building, m.to.path()); err != nil {
		return r, fmt.Errorf("rename the new store: %w", err)
	}
	if err := m.fs.SyncDir(m.to.Dir); err != nil {
		return r, fmt.Errorf("sync %s: %w", m.to.Dir, err)
	}
	if err := errors.Join(m.copyRuns(), m.copyReplicas(), m.copyDigests()); err != nil {
		return r, err
	}
	target := m.owner
	target.Store = m.to.Store
	return r, m.handOver(target)
}

// copyReplicas copies the list of replicas to another data directory.
func (m *migration) copyReplicas() error {
	replicas, err := nodedir.ReadReplicas(m.fs, m.from.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return replicas.Write(m.fs, m.to.Dir)
}

// copyRuns copies the record of incarnations to another data directory, so that their numbers keep
// increasing.
func (m *migration) copyRuns() error {
	runs, err := nodedir.ReadRuns(m.fs, m.from.Dir)
	if err != nil || runs.Last == 0 {
		return err
	}
	return runs.Write(m.fs, m.to.Dir)
}
