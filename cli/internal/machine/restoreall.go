package machine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/moment/source"
	"github.com/tidelock-raft/tidelock/cli/internal/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// creationPoll is the time between two reads of the directory while a machine is being created.
const creationPoll = 100 * time.Millisecond

// restorer restores all machines of a backup, one after the other. It keeps no record: the history
// of a machine says which backup it began with.
type restorer struct {
	connect.Options
	to          *client.Client
	maxReplicas int  // zero: no limit
	isOriginal  bool // the cluster is the one that was saved, in the same history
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
	b, err := openCluster(ctx, r.Streams, path, at)
	if err != nil {
		return nil, err
	}
	defer b.close()
	if err := r.compare(ctx, b.history); err != nil {
		return nil, err
	}
	result := restoredAll{Restored: []created{}, Present: []string{}}
	var cause error
	var failed []string
	for i, m := range b.machines {
		err := r.ensure(ctx, m, &result)
		if err == nil {
			continue
		}
		if ctx.Err() != nil || errors.Is(err, client.ErrUnavailable) || core.IsDenied(err) ||
			backupurl.StoreFailure(err) != nil {
			return nil, connect.Summarize(err, fmt.Sprintf(
				"stopped at machine %s, %d of %d; repeat the command to continue", m.Name, i+1,
				len(b.machines)))
		}
		quote.Fprintf(r.Err, "machine %s was not restored: %v\n", m.Name, err)
		cause, failed = cmp.Or(cause, err), append(failed, m.Name)
	}
	if len(result.Restored) > 0 {
		fmt.Fprintln(r.Err, datadir.CallsNote)
	}
	if cause != nil {
		return nil, connect.Summarize(cause, fmt.Sprintf("%d of %d machines were not restored (%s)",
			len(failed), len(b.machines), datadir.Some(failed)))
	}
	return result, nil
}

// compare finds out how the cluster is related to the one that was saved.
func (r *restorer) compare(ctx context.Context, saved core.HistoryID) error {
	if _, err := r.to.Machines(ctx); err != nil { // it waits for a leader, who begins the history
		return err
	}
	s, err := r.OfCluster().Open()
	if err != nil {
		return err
	}
	defer s.Close()
	status, err := s.Status(ctx)
	if err != nil {
		return err
	}
	history := cmp.Or(status.History, new(core.History))
	if r.isOriginal = history.ID == saved; !r.isOriginal && history.After != saved {
		quote.Fprintf(r.Err, "warning: this cluster was not restored from that backup, so it lacks its "+
			"users, grants and machine %s; see tidelock restore\n", core.DefaultMachine)
	}
	return nil
}

// ensure restores a machine unless an earlier run has done so, and adds it to the result.
func (r *restorer) ensure(ctx context.Context, m machineBackup, result *restoredAll) error {
	g, err := r.find(ctx, m.Name)
	if err == nil && g == nil {
		if g, err = r.restore(ctx, m); err == nil {
			result.Restored = append(result.Restored, createdOf(ctx, r.Options, r.to, g))
			return nil
		}
		if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == directory.CodeExists {
			if other, failure := r.find(ctx, m.Name); other != nil || failure != nil {
				g, err = other, failure // the request of an interrupted run may have come first
			}
		}
	}
	switch {
	case err != nil:
		return err
	case m.History == 0 || g.History.After != m.History || m.Index != 0 && g.History.From != m.Index:
		return &core.Failure{Code: directory.CodeExists, Message: fmt.Sprintf(
			"a machine %s exists that does not come from this backup, and was left as it is", m.Name)}
	}
	if m.goesOn != nil {
		switch isEarlier, err := m.goesOn(ctx, g.History.From); {
		case err != nil:
			return err
		case isEarlier:
			return &core.Failure{Code: directory.CodeExists, Message: fmt.Sprintf("machine %s was "+
				"restored before, as of entry %d, and lacks later ones that are archived; to get them, "+
				"drop it and repeat the command", m.Name, g.History.From)}
		}
	}
	quote.Fprintf(r.Err, "machine %s was restored before\n", m.Name)
	result.Present = append(result.Present, m.Name)
	return nil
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
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(creationPoll):
		}
	}
}

func (r *restorer) restore(ctx context.Context, m machineBackup) (*directory.Group, error) {
	if r.isOriginal {
		return nil, fmt.Errorf("it was dropped after the backup; to bring it back, replace --all by %s",
			m.Name)
	}
	file, err := m.open(ctx)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	meta, whole, err := peek(file)
	if err != nil {
		return nil, err
	}
	meter := progress.New(r.Err)
	meter.Step("uploading "+m.Name, m.Bytes, progress.Bytes)
	replicas := min(m.Replicas, cmp.Or(r.maxReplicas, m.Replicas))
	g, err := client.RestoreMachineLike(ctx, r.to, m.Name, m.Like, replicas,
		max(m.Replicas, m.Wanted), m.WantedLater, io.TeeReader(whole, meter))
	meter.Clear()
	if err != nil {
		return nil, err
	}
	quote.Fprintf(r.Err, "machine %s is restored as of %s, on nodes %s\n", m.Name, clock(meta.Taken),
		joined(g.Replicas))
	warnOfKeys(r.Err, g.LostKeys)
	warnOfTime(r.Err, m.Name, meta)
	return g, nil
}
