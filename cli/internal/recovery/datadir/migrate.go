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
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/migrate"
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

// storeMark ends the name of an empty file that marks the directory of a store. By it, a node
// reports an old log even if its binary lacks that store.
const storeMark = ".store"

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
// another one. The log of the source does not change. The target gets its name, and the directory
// its identity, after the data were read back and compared; see handOver. A node that has not run
// since returns to its former directory without a copy. With dry, nothing is written: the source is
// read, and compared with the target if that has data. Errors: exit.ErrUsage, core.ErrCorrupt.
func Migrate(
	ctx context.Context, from, to Place, stores Stores, dry bool, meter *progress.Meter,
) (migrate.Report, error) {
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
			return migrate.Report{}, err
		}
	}
	err := m.begin()
	var r migrate.Report
	if err == nil {
		r, err = m.run(ctx)
		err = errors.Join(err, m.clean())
	}
	if errors.Is(err, migrate.ErrDifferent) {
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

func (m *migration) run(ctx context.Context) (r migrate.Report, err error) {
	if m.former != nil {
		return m.moveBack(ctx)
	}
	if !m.dry { // first, because the copy may need their space
		if err := m.clean(); err != nil {
			return r, fmt.Errorf("remove the files of an earlier attempt: %w", err)
		}
		if err := m.markStores(); err != nil {
			return r, fmt.Errorf("mark the stores: %w", err)
		}
	}
	src, err := m.openCopy(ctx, m.from.Store, m.from.path())
	if err != nil {
		return r, fmt.Errorf("open %v: %w", m.from, err)
	}
	defer func() { err = closeAll(err, src) }()
	if m.dry {
		return m.compare(ctx, src)
	}
	building := m.to.path() + newSuffix
	if r, err = m.write(ctx, building, src); err != nil {
		return r, err
	}
	if m.directories() == 2 {
		if err := m.copySnapshots(src); err != nil {
			return r, fmt.Errorf("copy snapshots: %w", err)
		}
	}
	return r, m.commit(building)
}

// markStores marks the source and the target, if they are in one data directory.
func (m *migration) markStores() error {
	if m.directories() == 2 {
		return nil
	}
	for _, p := range []Place{m.from, m.to} {
		if err := os.WriteFile(p.path()+storeMark, nil, 0o600); err != nil {
			return err
		}
	}
	return m.fs.SyncDir(m.to.Dir)
}

// write copies src to a new store, opens that again, and compares.
func (m *migration) write(ctx context.Context, dir string, src core.Store) (migrate.Report, error) {
	dst, err := m.stores.open(m.owner, m.to.Store, dir)
	if err != nil {
		return migrate.Report{}, fmt.Errorf("open %v: %w", m.to, err)
	}
	_, err = migrate.Copy(ctx, dst, metered(m.meter, "writing the log", src))
	if err = closeAll(err, dst); err != nil {
		return migrate.Report{}, fmt.Errorf("write to %v: %w", m.to, err)
	}
	if dst, err = m.stores.open(m.owner, m.to.Store, dir); err != nil {
		return migrate.Report{}, fmt.Errorf("reopen %v: %w", m.to, err)
	}
	r, err := migrate.Compare(ctx, dst, metered(m.meter, "comparing", src))
	if err = closeAll(err, dst); err != nil {
		return r, fmt.Errorf("the copy to %v could not be verified, so the data stays in %v: %w", m.to,
			m.from, err)
	}
	return r, nil
}

// compare compares src with the target, if that has data.
func (m *migration) compare(ctx context.Context, src core.Store) (migrate.Report, error) {
	if checkEmpty(m.to.path()) == nil {
		return migrate.Compare(ctx, src, metered(m.meter, "reading the log", src))
	}
	dst, err := m.openCopy(ctx, m.to.Store, m.to.path())
	if err != nil {
		return migrate.Report{}, fmt.Errorf("open %v: %w", m.to, err)
	}
	r, err := migrate.Compare(ctx, dst, metered(m.meter, "comparing", src))
	return r, closeAll(err, dst)
}

// commit renames the new store, and then writes the runs, the replicas and the identity.
func (m *migration) commit(building string) error {
	if err := m.fs.Rename(building, m.to.path()); err != nil {
		return fmt.Errorf("rename the new store: %w", err)
	}
	if err := m.fs.SyncDir(m.to.Dir); err != nil {
		return fmt.Errorf("sync %s: %w", m.to.Dir, err)
	}
	if err := errors.Join(m.copyRuns(), m.copyReplicas(), m.copyDigests()); err != nil {
		return err
	}
	target := m.owner
	target.Store = m.to.Store
	if m.directories() == 1 {
		return target.Write(m.fs, m.to.Dir)
	}
	return m.handOver(target)
}

// copyReplicas copies the list of replicas to another data directory, if there is one.
func (m *migration) copyReplicas() error {
	if m.directories() == 1 {
		return nil
	}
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
	if m.directories() == 1 {
		return nil
	}
	runs, err := nodedir.ReadRuns(m.fs, m.from.Dir)
	if err != nil || runs.Last == 0 {
		return err
	}
	return runs.Write(m.fs, m.to.Dir)
}
