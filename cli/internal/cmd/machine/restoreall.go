package machine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/resolve"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// creationPoll is the time between two reads of the directory while a machine is being created.
const creationPoll = 100 * time.Millisecond

// While the replicas of up to maxForming machines form, the next backup is uploaded. A backup of
// more than smallBackupBytes is finished first, so that the next is placed by what the nodes hold.
const (
	maxForming       = 16
	smallBackupBytes = 1 << 20
)

// Choices are the fields of client.RestoredMachine that flags set for all machines.
type Choices struct{ ResetTime, LoseKeys bool }

// restorer restores all machines of a backup, in its order. It keeps no record: the history of a
// machine says which backup it began with.
type restorer struct {
	connect.Options
	Choices
	to          *client.Client
	maxReplicas int  // zero: no limit
	isOriginal  bool // the cluster is the one that was saved, in the same history
	// hasAwaited says that the cluster began with the machines that the source's state of the default
	// machine lists, as directory.Directory.Unrestored.
	hasAwaited bool
	source     string // resolve.Cluster.Words

	initial  *directory.Directory        // at the start
	existing map[string]*directory.Group // the machines of the cluster at the start
	total    int                         // the number of machines in the backup
	forming  []forming                   // oldest first
	restored []*directory.Group
	present  []string // the machines that an earlier run has restored
	failed   []string
	cause    error // of the first of those
}

// forming is a machine that is placed, and may not admit clients yet.
type forming struct {
	name    string
	number  int // in the backup, from 1
	meta    backup.Meta
	isLarge bool
	await   func(context.Context) (*directory.Group, error)
}

// restoredAll is the result of restore --all in JSON.
type restoredAll struct {
	Restored []created `json:"restored"`
	Present  []string  `json:"present"` // an earlier run has restored them
}

// Text implements connect.Result.
func (r restoredAll) Text(w io.Writer) error {
	_, err := fmt.Fprintf(w, "OK restored=%d present=%d\n", len(r.Restored), len(r.Present))
	return err
}

// run restores the machines that the cluster lacks. One that fails does not stop the others, unless
// the cluster does not answer or refuses the user, or the store does not answer.
func (r *restorer) run(
	ctx context.Context, path string, at source.Request,
) (connect.Result, error) {
	history, err := r.survey(ctx)
	if err != nil {
		return nil, err
	}
	b, err := resolve.Open(ctx, r.Streams, path, at, resolve.Options{
		OnlyNamed: true, Into: history, Directory: r.initial,
	})
	if err != nil {
		return nil, err
	}
	defer b.Close()
	saved := b.Default.History
	r.hasAwaited = history.After == saved && b.Default.Index <= history.From
	r.source = b.Words
	if r.isOriginal = history.ID == saved; !r.isOriginal && history.After != saved {
		quote.Fprintf(r.Err, "warning: this cluster was not restored from that backup, so it lacks its "+
			"users, grants and machine %s; see tidelock restore\n", core.DefaultMachine)
	}
	result, err := r.restore(ctx, b.Machines)
	if err != nil {
		return nil, err
	}
	if b.Doubt != nil {
		return nil, fmt.Errorf("the %d known machines are restored, but others may have been created "+
			"after the backup: %w", r.total, b.Doubt)
	}
	return result, nil
}

// RestoreAll is restore --all for machines that are known to belong to the cluster of a client. d
// is its present directory. No machine gets more replicas than the cluster has nodes.
func RestoreAll(
	ctx context.Context, o connect.Options, to *client.Client, d *directory.Directory,
	machines []resolve.Machine, nodes int, choices Choices,
) error {
	r := restorer{Options: o, to: to, maxReplicas: (nodes - 1) | 1, Choices: choices}
	r.note(d)
	_, err := r.restore(ctx, machines)
	return err
}

// restore is run for machines whose source is open.
func (r *restorer) restore(ctx context.Context, machines []resolve.Machine) (restoredAll, error) {
	r.total, r.present = len(machines), []string{}
	for i, m := range machines {
		if err := r.add(ctx, m, i+1); err != nil {
			return restoredAll{}, err
		}
	}
	if err := r.finish(ctx, 0); err != nil {
		return restoredAll{}, err
	}
	result := restoredAll{createdAll(ctx, r.Options, r.to, r.restored), r.present}
	if len(r.restored) > 0 {
		fmt.Fprintln(r.Err, datadir.CallsNote)
	}
	if r.cause != nil {
		return result, connect.Summarize(r.cause, fmt.Sprintf("%d of %d machines were not restored (%s)",
			len(r.failed), r.total, datadir.Some(r.failed)))
	}
	return result, nil
}

// add begins the restore of a machine, and waits until there is room for the next. An error ends
// the command.
func (r *restorer) add(ctx context.Context, m resolve.Machine, number int) error {
	f, err := r.ensure(ctx, m)
	switch {
	case f != nil:
		f.number = number
		r.forming = append(r.forming, *f)
		if f.isLarge {
			return r.finish(ctx, 0)
		}
		return r.finish(ctx, maxForming-1)
	case err == nil:
		return nil
	case ctx.Err() == nil && !errors.Is(err, client.ErrUnavailable):
		if earlier := r.finish(ctx, 0); earlier != nil { // so that the messages are in order
			return earlier
		}
	}
	return r.fail(ctx, m.Name, number, err)
}

// finish waits for the oldest machines that are forming, until only so many are left.
func (r *restorer) finish(ctx context.Context, left int) error {
	for len(r.forming) > left {
		f := r.forming[0]
		r.forming = r.forming[1:]
		g, err := f.await(ctx)
		if err != nil {
			if err := r.fail(ctx, f.name, f.number, err); err != nil {
				return err
			}
			continue
		}
		r.restored = append(r.restored, g)
		quote.Fprintf(r.Err, "machine %s is restored as of %s, on nodes %s\n", f.name,
			clock(f.meta.Taken), joined(g.Replicas))
		warnOfTime(r.Err, f.name, f.meta, r.ResetTime)
	}
	return nil
}

// fail records the failure of a machine. It returns an error if the others would fail too.
func (r *restorer) fail(ctx context.Context, name string, number int, err error) error {
	if ctx.Err() != nil || errors.Is(err, client.ErrUnavailable) || core.IsDenied(err) ||
		backupurl.StoreFailure(err) != nil {
		return connect.Summarize(err, fmt.Sprintf(
			"stopped at machine %s, %d of %d; repeat the command to continue", name, number, r.total))
	}
	quote.Fprintf(r.Err, "machine %s was not restored: %v\n", name, err)
	r.cause, r.failed = cmp.Or(r.cause, err), append(r.failed, name)
	return nil
}

// survey lists the machines of the cluster, and returns its history.
func (r *restorer) survey(ctx context.Context) (none core.History, _ error) {
	d, err := r.to.Machines(ctx) // it waits for a leader, who begins the history
	if err != nil {
		return none, err
	}
	r.note(d)
	return historyOf(ctx, r.Options)
}

// historyOf returns the history of a cluster that has a leader.
func historyOf(ctx context.Context, o connect.Options) (none core.History, _ error) {
	s, err := o.OfCluster().Open()
	if err != nil {
		return none, err
	}
	defer s.Close()
	status, err := s.Status(ctx)
	if err != nil {
		return none, err
	}
	return *cmp.Or(status.History, new(core.History)), nil
}

// note records the machines that exist.
func (r *restorer) note(d *directory.Directory) {
	r.initial, r.existing = d, map[string]*directory.Group{}
	for _, g := range d.Groups {
		if g.State == directory.Ready || g.State == directory.Creating && r.existing[g.Name] == nil {
			r.existing[g.Name] = g
		}
	}
}

// ensure begins the restore of a machine. It returns nil if an earlier run has restored it.
func (r *restorer) ensure(ctx context.Context, m resolve.Machine) (f *forming, err error) {
	g := r.existing[m.Name]
	if g != nil && g.State != directory.Ready {
		g, err = r.find(ctx, m.Name)
	}
	if err == nil && g == nil {
		if f, err = r.begin(ctx, m); err == nil {
			return f, nil
		}
		if errors.Is(err, &core.Failure{Code: directory.CodeExists}) {
			if other, failure := r.find(ctx, m.Name); other != nil || failure != nil {
				g, err = other, failure // the request of an interrupted run may have come first
			}
		}
	}
	if err != nil {
		return nil, err
	}
	return nil, r.accept(ctx, m, g)
}

// accept counts a machine of the cluster as restored, if it comes from the backup.
func (r *restorer) accept(ctx context.Context, m resolve.Machine, g *directory.Group) error {
	if m.History == 0 || g.History.After != m.History || m.Index != 0 && g.History.From != m.Index {
		return &core.Failure{Code: directory.CodeExists, Message: fmt.Sprintf(
			"a machine %s exists that does not come from this backup, and was left as it is", m.Name)}
	}
	switch isEarlier, err := m.GoesOn(ctx, g.History.From); {
	case err != nil:
		return err
	case isEarlier:
		return &core.Failure{Code: directory.CodeExists, Message: fmt.Sprintf("machine %s was "+
			"restored before, as of entry %d, and lacks later ones that are archived. That is right "+
			"after a restore to an earlier moment; only if you want those entries, drop the machine "+
			"and run: %s", m.Name, g.History.From, r.commandFor(m))}
	}
	quote.Fprintf(r.Err, "machine %s was restored before\n", m.Name)
	r.present = append(r.present, m.Name)
	return nil
}

// commandFor returns the command that restores one machine of the source.
func (r *restorer) commandFor(m resolve.Machine) string {
	return fmt.Sprintf("tidelock machine restore %s %s", m.Name, r.source)
}

// find returns the machine with a name, or nil. It waits for the outcome of a creation.
func (r *restorer) find(ctx context.Context, name string) (*directory.Group, error) {
	for {
		d, err := r.to.Machines(ctx)
		if err != nil {
			return nil, err
		}
		if g := d.Find(name, directory.Ready); g != nil || d.Find(name, directory.Creating) == nil {
			return g, nil
		}
		if err := sleep.For(ctx, creationPoll); err != nil {
			return nil, err
		}
	}
}

// begin uploads the backup of a machine.
func (r *restorer) begin(ctx context.Context, m resolve.Machine) (*forming, error) {
	if r.isOriginal || r.hasAwaited && !m.IsLate && r.initial.Awaited(m.Name) == nil {
		return nil, fmt.Errorf("it was dropped after the backup; to bring it back, run: %s",
			r.commandFor(m))
	}
	file, err := m.Open(ctx)
	isLost := m.Lack != nil || errors.Is(err, core.ErrCorrupt)
	if isLost && r.initial.Awaited(m.Name) != nil {
		return nil, fmt.Errorf("%w. From another backup or moment: tidelock machine restore %s FILE. "+
			"To give it up: tidelock machine drop %[2]s --unrestored --confirm %[2]s", err, m.Name)
	} else if err != nil {
		return nil, err
	}
	defer file.Close()
	meter := progress.New(r.Err)
	defer meter.Clear()
	meter.Step("uploading "+m.Name, file.Bytes, progress.Bytes)
	counted := &io.LimitedReader{R: file, N: math.MaxInt64} // scheduled backups have no Bytes
	await, err := r.to.BeginRestore(ctx, client.RestoredMachine{
		Name: m.Name, Like: m.Like, Replicas: min(m.Replicas, cmp.Or(r.maxReplicas, m.Replicas)),
		Wanted: max(m.Replicas, m.Wanted), WantedLater: m.WantedLater, Ancestors: m.Ancestors,
		ResetTime: r.ResetTime, LoseKeys: r.LoseKeys,
	}, io.TeeReader(counted, meter))
	if err != nil {
		return nil, err
	}
	isLarge := math.MaxInt64-counted.N > smallBackupBytes
	return &forming{name: m.Name, meta: file.Meta, isLarge: isLarge, await: await}, nil
}
