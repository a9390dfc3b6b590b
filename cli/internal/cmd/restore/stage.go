package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/resolve"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// stage writes the directory of node 1, with the record and the copies of the named machines.
func (r online) stage(ctx context.Context, dir, temporary string) (err error) {
	defer debug.FreeOSMemory() // the node is about to load the state
	rec := &record{dir: dir}
	if rec.Asked, err = r.asked(); err != nil {
		return err
	}
	if err := r.checkURL(ctx, r.Config, true); err != nil { // else OpenRestore has refused
		return err
	}
	c, err := r.open(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := checkComplete(c); err != nil && !r.isPartial {
		return errPartial(err)
	}
	r.plugin.Name = cmp.Or(r.plugin.Name, c.Plugin)
	rec.Content, rec.URL = contentOf(c), c.URL
	if c.Doubt != nil {
		rec.Doubt = c.Doubt.Error()
	}
	if len(c.Machines) > 0 {
		if err := r.checkLogin(ctx); err != nil {
			return err
		}
	}
	r.File = filepath.Join(temporary, "default.snap")
	if _, err := copyBackup(ctx, c.Default, r.File, progress.New(r.Err)); err != nil {
		return err
	}
	copies := filepath.Join(temporary, "copies") // dir must be empty for datadir.Restore
	groups, err := r.copyNamed(ctx, c.Machines, copies, rec)
	if err == nil {
		err = r.writeFounder(ctx, rec, groups)
	}
	if err == nil {
		err = os.Rename(copies, filepath.Dir(nodedir.RestoreRecord(dir)))
	}
	if err != nil {
		return err
	}
	return errors.Join(rec.write(), vfs.OS().SyncDir(dir))
}

// checkComplete returns an error if the list of a source shows that machines may be missing.
func checkComplete(c *resolve.Cluster) error {
	for _, m := range c.Machines {
		if m.Lack != nil {
			return errLacks(c.Lacks(), len(c.Machines), m.Lack)
		}
	}
	if c.Doubt != nil {
		return fmt.Errorf("machines that were created late may be missing: %w", c.Doubt)
	}
	return nil
}

// errLacks names the machines that cannot be restored, and the reason of the first.
func errLacks(names []string, total int, cause error) error {
	return fmt.Errorf("%d of %d named machines cannot be restored (%s): %w", len(names), total,
		datadir.Some(names), cause)
}

// errPartial returns the refusal of a source that lacks machines.
func errPartial(err error) error {
	return fmt.Errorf("%w. Nothing was changed: choose another backup or moment, or add --partial to "+
		"restore the rest", err)
}

// copyNamed copies the machines into a new directory, and lists them in a record. It returns what
// the new cluster is to know of them.
func (r online) copyNamed(
	ctx context.Context, machines []resolve.Machine, dir string, rec *record,
) (groups []*directory.Group, cause error) {
	if err := vfs.OS().MkdirAll(dir); err != nil {
		return nil, err
	}
	meter := progress.New(r.Err)
	defer meter.Clear()
	meter.Step("reading the machines", int64(len(machines)), progress.Machines)
	for i, m := range machines {
		meter.Set(int64(i))
		meta, err := copyBackup(ctx, m, copyIn(dir, i), nil)
		if err == nil {
			m.History, m.Index, m.Bytes = meta.History.ID, meta.Snapshot.Index, meta.Snapshot.Size
			rec.Machines = append(rec.Machines, copied{m.Machine, i})
			meta.History.From = m.Index
			groups = append(groups, &directory.Group{
				ID: meta.Group, Name: m.Name, History: meta.History, Ancestors: m.Ancestors, Like: m.Like,
				Replicas: make([]core.NodeID, m.Replicas), Wanted: m.Wanted, WantedLater: m.WantedLater,
				State: directory.Unrestored,
			})
			continue
		}
		if ctx.Err() != nil || vfs.IsFull(err) || backupurl.StoreFailure(err) != nil {
			return nil, fmt.Errorf("read machine %s: %w", m.Name, err)
		}
		meter.Clear()
		if m.Group != nil {
			groups = append(groups, m.Group)
		}
		quote.Fprintf(r.Err, "machine %s cannot be restored: %v\n", m.Name, err)
		rec.Lacks = append(rec.Lacks, backupset.LackOf(m.Name, err))
		cause = cmp.Or(cause, err)
	}
	if cause == nil || r.isPartial {
		return groups, nil
	}
	var names []string
	for _, lack := range rec.Lacks {
		names = append(names, lack.Name)
	}
	return nil, errPartial(errLacks(names, len(machines), cause))
}

// copyBackup verifies the backup of a machine, and copies it to a file.
func copyBackup(
	ctx context.Context, m resolve.Machine, path string, meter *progress.Meter,
) (meta backup.Meta, _ error) {
	in, err := m.Open(ctx)
	if err != nil {
		return meta, err
	}
	defer in.Close()
	out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return meta, err
	}
	meter.Step("reading "+m.Name, in.Bytes, progress.Bytes)
	defer meter.Clear()
	body, err := backup.NewReader(io.TeeReader(in, io.MultiWriter(out, meter)), "backup of "+m.Name)
	if err == nil {
		_, err = io.Copy(io.Discard, body)
		meta = body.Meta()
	}
	if err == nil {
		err = out.Sync()
	}
	return meta, errors.Join(err, out.Close())
}

// writeFounder writes r.File into the directory of a record, and completes the record.
func (r online) writeFounder(ctx context.Context, rec *record, groups []*directory.Group) error {
	debug.FreeOSMemory()    // of the replays
	defer garbage.Tend(1)() // the state is loaded twice
	r.ID, r.Dir = 1, rec.dir
	c, err := r.Config.Complete()
	if err != nil {
		return err
	}
	request := r.request(ctx, c)
	request.IsForming, request.Groups, request.Machines = true, groups, []string{}
	for _, m := range rec.sources() {
		request.Machines = append(request.Machines, m.Name)
	}
	done, err := datadir.Restore(request)
	if errors.Is(err, datadir.ErrSameName) {
		return fmt.Errorf("the backup has the format of version 0.1, so restart the nodes under a new "+
			"name: %w", err)
	}
	var notes strings.Builder
	r.Err = &notes
	r.warnOfUsers(done)
	r.warn(done)
	rec.Index, rec.Time, rec.Digest = done.Meta.Index, done.Meta.Time, done.Digest
	rec.IsListed, rec.Notes = done.Level >= core.LevelDirectory, notes.String()
	return err
}
