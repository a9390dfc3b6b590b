package seeds

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
)

// pageBytes bounds the entries that are read at a time.
const pageBytes = 1 << 20

// Target is the group that gets a state, and the key of the job that makes it.
type Target struct {
	Group core.GroupID
	Key   string

	// For FromUpload.
	Name  string            // of the machine
	Level core.FeatureLevel // of the cluster

	ResetTime, LoseKeys bool // see directory.Request
}

// Peek returns the description of an upload, which is not verified yet, and its length. Both are
// zero if FromUpload would fail for them.
func (k *Keeper) Peek(user string, stream uint64) (meta backup.Meta, bytes int64) {
	file, release, err := k.openUpload(user, stream)
	if err != nil {
		return meta, 0
	}
	defer release()
	body, err := backup.NewReader(file, "the backup")
	if err != nil {
		return meta, 0
	}
	bytes, _ = file.Seek(0, io.SeekEnd) // zero after an error
	return body.Meta(), bytes
}

// FromUpload verifies an upload, and makes its state, without users and directory, the first of a
// group in a cluster. It returns the description of the backup, and the number of idempotency keys
// that are lost, which needs Target.LoseKeys. Errors: *core.Failure, core.ErrClosed.
func (k *Keeper) FromUpload(
	ctx context.Context, to Target, cluster session.Destination, user string, stream uint64,
) (meta backup.Meta, lostKeys int, err error) {
	err = k.make(ctx, to, to.Group, func(m *session.Machine) (core.SnapshotMeta, error) {
		file, release, err := k.openUpload(user, stream)
		if err != nil {
			return core.SnapshotMeta{}, err
		}
		defer release()
		if meta, err = readBackup(m, interruptible{k.checker(ctx), file}); err == nil {
			if to.ResetTime {
				meta.Snapshot.Time = min(meta.Snapshot.Time, meta.Taken)
				m.SetBack(meta.Snapshot.Time)
			}
			lostKeys = m.DetachInto(cluster, meta.History.ID)
			err = to.adopt(m, meta.Snapshot.Membership.FeatureLevel())
		}
		if err == nil && lostKeys > 0 && !to.LoseKeys {
			err = answer.Refusal(directory.CodeInvalid, "idempotency keys of the last hour that would be "+
				"lost: %d. This cluster does not have their users, was restored twice since, or differs "+
				"from the backup in whether access control is on. A command that is repeated with such a "+
				"key would be applied again; if no client repeats one here, add --lose-keys", lostKeys)
		}
		return meta.Snapshot, err
	})
	return meta, lostKeys, err
}

// adopt gives the size limit of a backup the name of the new machine. It refuses a state that nodes
// of the cluster may be unable to read.
func (to Target) adopt(m *session.Machine, level core.FeatureLevel) error {
	if inner := session.ContractOf(m.Inner()).Sized; inner != nil {
		if _, limit := inner.Size(); limit != 0 {
			inner.SetMaxSize(to.Name, limit)
		}
	}
	if level > max(to.Level, core.ServedLevel) { // no creation is committed below ServedLevel
		return answer.Refusal(access.CodeNotUpgraded, "the backup needs feature level %d, and the "+
			"cluster is at %d; run tidelock cluster upgrade", level, to.Level)
	}
	return nil
}

// readBackup restores a machine from a whole file.
func readBackup(m *session.Machine, file io.Reader) (backup.Meta, error) {
	body, err := backup.NewReader(file, "the backup")
	if err != nil {
		return backup.Meta{}, err
	}
	unreadable := m.Restore(body)
	if _, err := io.Copy(io.Discard, body); err != nil { // the checksums follow the state
		return backup.Meta{}, err
	}
	meta := body.Meta()
	switch {
	case errors.Is(unreadable, core.ErrCorrupt): // a script reports a foreign state as damaged
		return meta, fmt.Errorf("the checksums are correct, but the state of %q is not that of a Lua "+
			"script; only tidelock restore takes another machine", cmp.Or(meta.Machine, meta.Plugin))
	case unreadable != nil:
		return meta, fmt.Errorf("the checksums are correct, but the state of %q is not that of a Lua "+
			"script that this node can run: %w", meta.Machine, unreadable)
	case meta.Snapshot.Index == 0 || meta.Snapshot.Term == 0:
		return meta, errors.New("the backup is empty: it was made before anything was written")
	}
	return meta, nil
}

// FromLog makes the state after all entries of a group in the store, committed or not, the first of
// another group. The log must end at last. Errors: *core.Failure, core.ErrClosed.
func (k *Keeper) FromLog(
	ctx context.Context, to Target, old core.GroupID, last core.Position,
) error {
	return k.make(ctx, to, old, func(m *session.Machine) (core.SnapshotMeta, error) {
		state, err := k.config.Store.State(old)
		if err == nil {
			err = k.restore(ctx, m, old, state.Snapshot)
		}
		at := state.Snapshot
		m.SetLevel(at.Membership.FeatureLevel())
		if err == nil {
			err = k.replay(ctx, m, old, &at, state.Last.Index)
		}
		if err == nil && at.Position != last {
			err = answer.Refusal(directory.CodeOutdated, "the recovery plan is out of date: the log now "+
				"ends at %v, previously at %v; run the command again", at.Position, last)
		}
		return at, err
	})
}

func (k *Keeper) restore(
	ctx context.Context, m *session.Machine, g core.GroupID, from core.SnapshotMeta,
) error {
	if from.Size == 0 {
		return nil
	}
	body, err := k.config.Snapshots.Open(g, from.Position)
	if err != nil {
		return err
	}
	defer body.Close()
	if body.Size() != from.Size || body.Checksum() != from.Checksum {
		return fmt.Errorf("snapshot %v is damaged or was replaced: its size or checksum differs from "+
			"the log's record", from.Position)
	}
	state := interruptible{k.checker(ctx), io.NewSectionReader(body, 0, body.Size())}
	if err := m.Restore(state); err != nil {
		return err
	}
	c := session.ContractOf(m.Inner())
	if p := c.Placed; p != nil {
		p.Place(from.Position)
	}
	if t := c.Timed; t != nil {
		t.Resume(from.Time)
	}
	return nil
}

// replay applies the entries after at, up to last, and moves at along.
func (k *Keeper) replay(
	ctx context.Context, m *session.Machine, g core.GroupID, at *core.SnapshotMeta, last core.Index,
) error {
	read := func(dst []core.Entry, lo, hi core.Index) ([]core.Entry, error) {
		return k.config.Store.Entries(dst, g, lo, hi, pageBytes)
	}
	var results []core.Result
	check := k.checker(ctx)
	for e, err := range core.EachEntry(at.Index+1, last+1, read) {
		if err == nil {
			err = check()
		}
		if err == nil && (e.Kind == core.EntryCommand || e.Kind == core.EntrySession) {
			results, err = m.Apply(results[:0], []core.Entry{*e})
		} else if err == nil && e.Kind == core.EntryMembership {
			err = m.ApplyMembership(e)
		}
		if err != nil {
			return fmt.Errorf("apply entry %d: %w", at.Index+1, err)
		}
		at.Position, at.Time = e.Position, max(at.Time, e.Time)
	}
	return nil
}

// make calls fill to build the state of a new machine, and writes that as the first snapshot of a
// group. The entries that fill applies are of the group source.
func (k *Keeper) make(
	ctx context.Context, to Target, source core.GroupID,
	fill func(*session.Machine) (core.SnapshotMeta, error),
) error {
	inner, err := k.config.NewMachine(source)
	if err != nil {
		return err
	}
	m := session.Wrap(inner)
	defer m.Close()
	at, err := fill(m)
	if r := session.ContractOf(inner).Readier; err == nil && r != nil && !r.Ready() {
		err = errors.New("the data to restore or recover has no script, and a named machine needs one")
	}
	if err == nil {
		err = k.write(to, m, core.SnapshotMeta{Position: at.Position, Time: at.Time})
	}
	switch _, isFailure := errors.AsType[*core.Failure](err); {
	case err == nil || isFailure:
		return err
	case ctx.Err() != nil:
		return core.ErrClosed
	}
	return answer.Refusal(directory.CodeInvalid, "%v", err)
}

func (k *Keeper) write(to Target, m *session.Machine, first core.SnapshotMeta) error {
	snapshot, err := m.Snapshot()
	if err != nil {
		return err
	}
	defer snapshot.Release()
	if _, err := k.yieldSeeds(0); err != nil {
		return fmt.Errorf("remove the state of an earlier attempt: %w", err)
	}
	var out core.SnapshotWriter
	if err = k.mark(to.Group); err == nil {
		out, err = k.config.Snapshots.Create(to.Group, first.Position)
	}
	if err == nil {
		if _, err = snapshot.WriteTo(out); err != nil {
			out.Abort()
		}
	}
	if err == nil {
		first.Size, first.Checksum, err = out.Commit()
	}
	if err != nil {
		return fmt.Errorf("write the state: %w", errors.Join(err, k.discard(to.Group)))
	}
	made := seed{first: first, key: to.Key, made: time.Now(), memory: first.Size}
	if k.config.MemoryOf != nil {
		made.memory = max(made.memory, k.config.MemoryOf(session.ContractOf(m.Inner()))+keptBytes(m))
	}
	if k.config.WebhooksOf != nil {
		made.webhooks = k.config.WebhooksOf(m.Inner())
	}
	if k.config.ServicesOf != nil {
		made.services = k.config.ServicesOf(m.Inner())
	}
	if k.config.LibrariesOf != nil {
		made.libraries = k.config.LibrariesOf(m.Inner())
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.seeds[to.Group] = made
	return nil
}

// keptBytes returns the size of the results that a machine keeps for keys and sessions.
func keptBytes(m *session.Machine) int64 {
	keeper := session.NewKeeper(math.MaxInt32)
	keeper.Note(m)
	keys, replies := keeper.Bytes()
	return int64(keys + replies)
}

// checker returns a function that fails once ctx has ended, or the memory is used up.
func (k *Keeper) checker(ctx context.Context) func() error {
	return func() error { return cmp.Or(ctx.Err(), k.config.CheckMemory()) }
}

// interruptible is a reader that fails once a check does.
type interruptible struct {
	check func() error
	r     io.Reader
}

// Read implements io.Reader.
func (i interruptible) Read(p []byte) (int, error) {
	if err := i.check(); err != nil {
		return 0, err
	}
	return i.r.Read(p)
}
