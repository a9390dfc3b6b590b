package discovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// This file founds a cluster from a backup. A command writes the directory of node 1 into the data
// path of the waiting node on its host, which then starts from it as from any data that appears.
//
// Commands on several hosts exclude each other by the one-bit algorithm of Burns and Lamport. The
// bit of a host is the lock nodedir.RestoreLockName, which its node reports, and which ends with
// the command. A command sets its bit, and goes on if a survey then shows no other. It clears its
// bit while a node with a lower address has one.

// RestoreConfig says where a Restore finds the nodes.
type RestoreConfig struct {
	InitConfig               // with both Names and Local
	Path       string        // the data path of the node at Local
	Timeout    time.Duration // of each wait for nodes, once the restore has begun
	Report     func(string)  // is told what the restore waits for
}

// Restore is the exclusive right to found a cluster from a backup, or to continue the restore that
// has founded it on this host. It is not for concurrent use.
type Restore struct {
	config   RestoreConfig
	client   *client
	from     search
	lock     io.Closer // nil: the bit is clear
	reported string
}

// errRival is matched by the errors that say that another restore is under way.
var errRival = errors.New("another restore is under way")

// OpenRestore waits until no other restore is under way. Unless this host has begun one, the nodes
// must be ready as for Init. Errors: ErrHasData, ErrNotReady, *DirError.
func OpenRestore(ctx context.Context, c RestoreConfig) (*Restore, error) {
	r := &Restore{config: c, client: newClient(c.Network)}
	var err error
	if r.from, err = c.search(ctx, r.client); err == nil {
		err = r.awaitTurn(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// Close ends the right.
func (r *Restore) Close() error {
	r.client.close()
	return r.unlock()
}

// Dir returns the directory of the founder.
func (r *Restore) Dir() string { return DirOf(r.config.Path, 1) }

// HasFounded reports whether a restore has founded the cluster on this host.
func (r *Restore) HasFounded() bool { return nodedir.HasRestore(vfs.OS(), r.Dir()) }

// Found makes the directory that write fills that of the founder. write must create
// nodedir.RestoreRecord, and may use a second directory for temporary files. After an error,
// nothing has changed unless HasFounded says so. Errors: those of write and of OpenRestore.
func (r *Restore) Found(ctx context.Context, write func(dir, temporary string) error) (err error) {
	fsys, staging := vfs.OS(), filepath.Join(r.config.Path, nodedir.RestoreStagingName)
	dir := DirOf(staging, 1)
	defer func() { err = errors.Join(err, os.RemoveAll(staging)) }()
	if err := errors.Join(os.RemoveAll(staging), fsys.MkdirAll(dir)); err != nil {
		return fmt.Errorf("prepare %s: %w", staging, err)
	}
	if err := write(dir, staging); err != nil {
		return err
	}
	err = r.retry(ctx, r.config.Timeout, func() error { // much time may have passed
		_, _, err := r.surveyWaiting(ctx)
		return err
	})
	if err != nil {
		return err
	}
	if err := os.Rename(dir, r.Dir()); err != nil {
		return fmt.Errorf("put the restored directory in place: %w", err)
	}
	return fsys.SyncDir(r.config.Path)
}

// AwaitFormed returns the members that answer, once the founder serves clients. It waits a little
// longer for further nodes that are joining, so that they get replicas too.
func (r *Restore) AwaitFormed(ctx context.Context) (members []core.DiscoveredNode, _ error) {
	var formed time.Time
	err := r.retry(ctx, r.config.Timeout, func() error {
		own, err := r.describeLocal(ctx)
		switch {
		case err != nil:
			return notYet(fmt.Sprintf("the node on this host does not answer at %s", r.config.Local))
		case own.isWaiting() || len(own.Members) == 0 || own.History == 0:
			return notYet("the node on this host has yet to start from " + r.Dir())
		case own.State == core.DiscoveryForming:
			return notYet("the restored cluster has no three voters yet")
		case formed.IsZero():
			formed = time.Now()
		}
		s := r.client.survey(ctx, r.from)
		members = s.membersOf(own.Cluster, own.History)
		isJoining := func(n *node) bool {
			return n.Cluster == own.Cluster && (n.isWaiting() || n.State == core.DiscoveryForming)
		}
		if slices.ContainsFunc(s.nodes, isJoining) && time.Since(formed) < patience {
			return errJoining
		}
		return nil
	})
	if err == errJoining {
		return members, nil
	}
	if _, isLate := errors.AsType[notYet](err); isLate {
		err = fmt.Errorf("%w; tidelock cluster why says what it waits for, and the same command "+
			"continues the restore: %w", err, context.DeadlineExceeded)
	}
	return members, err
}

// notYet says what AwaitFormed waits for.
type notYet string

const errJoining notYet = "further nodes are joining"

// Error returns the text.
func (n notYet) Error() string { return string(n) }

// Is makes retry go on.
func (notYet) Is(target error) bool { return target == ErrNotReady }

// awaitTurn sets the bit of this host, and returns when the others are clear.
func (r *Restore) awaitTurn(ctx context.Context) error {
	var yields bool
	for {
		err := r.retry(ctx, patience, func() (err error) {
			yields, err = r.tryTurn(ctx, yields)
			return err
		})
		if !errors.Is(err, errRival) {
			return err
		}
		r.report(err.Error())
		if err := sleep.For(ctx, waitPeriod); err != nil {
			return err
		}
	}
}

// tryTurn is one round of awaitTurn. yields says that a node with a lower address has its bit set.
func (r *Restore) tryTurn(ctx context.Context, hasYielded bool) (yields bool, _ error) {
	if r.lock == nil && !hasYielded {
		lock, err := nodedir.LockFile(vfs.OS(), filepath.Join(r.config.Path, nodedir.RestoreLockName))
		if errors.Is(err, vfs.ErrLocked) {
			return false, fmt.Errorf("%w on this host", errRival)
		} else if err != nil {
			return false, err
		}
		r.lock = lock
	}
	if r.lock != nil && r.HasFounded() {
		return false, nil
	}
	own, s, err := r.surveyWaiting(ctx)
	if err != nil {
		return false, err
	}
	rival := slices.IndexFunc(s.nodes, func(n *node) bool { return n != own && n.IsRestoring })
	switch {
	case rival < 0 && r.lock == nil:
		return r.tryTurn(ctx, false)
	case rival < 0:
		return false, nil
	case rival < slices.Index(s.nodes, own):
		if err := r.unlock(); err != nil {
			return false, err
		}
		yields = true
	}
	return yields, fmt.Errorf("%w on the host of the node at %s", errRival, s.nodes[rival].Address)
}

// surveyWaiting returns the node on this host and a survey, if the nodes can found a cluster there.
func (r *Restore) surveyWaiting(ctx context.Context) (*node, *survey, error) {
	local, err := r.describeLocal(ctx)
	if err != nil {
		failure := core.DiscoveredNode{Address: r.config.Local, Error: err.Error()}
		return nil, nil, silence("", failure)
	}
	if local.Unlisted != "" {
		return nil, nil, fmt.Errorf("%w: the node on this host waits: %s", ErrNotReady,
			clip(local.Unlisted))
	}
	s := r.client.survey(ctx, r.from)
	if _, err := checkWaiting(s, r.from.cluster); err != nil {
		return nil, nil, err
	}
	own := s.find(local.Process)
	switch {
	case own == nil:
		err = fmt.Errorf("%w: --discover does not lead to the node on this host, at %s", ErrNotReady,
			local.Address)
	case own.Learner:
		err = &DirError{"the node on this host runs with --learner; restore on another host"}
	case r.lock != nil && !own.IsRestoring:
		err = &DirError{fmt.Sprintf("the node on this host waits for data in %s, and does not see this "+
			"restore in %s; use the --data of the node, and restart the node if it is of an earlier "+
			"version", own.Dir, absolute(r.config.Path))}
	}
	return own, s, err
}

func (r *Restore) describeLocal(ctx context.Context) (*description, error) {
	return r.client.describe(ctx, r.config.Local, describeRequest{})
}

// retry repeats try while it returns ErrNotReady, up to limitAfter. It reports the reasons of
// waits that last longer than a start takes.
func (r *Restore) retry(ctx context.Context, limit time.Duration, try func() error) error {
	for began := time.Now(); ; {
		err := try()
		limit = limitAfter(err, limit)
		if !errors.Is(err, ErrNotReady) || time.Since(began) >= limit {
			return err
		}
		if time.Since(began) > settleTime+patience {
			r.report(err.Error())
		}
		if err := sleep.For(ctx, waitPeriod/2); err != nil {
			return err
		}
	}
}

// report passes a reason on, unless it is the last one again.
func (r *Restore) report(reason string) {
	if reason != r.reported {
		r.reported = reason
		r.config.Report(reason)
	}
}

func (r *Restore) unlock() error {
	lock := r.lock
	if lock == nil {
		return nil
	}
	r.lock = nil
	return lock.Close()
}

// isRestoring reports the bit of this host. Without one, it removes what a killed command has left.
// The caller holds mu.
func (a *Agent) isRestoring() bool {
	c := &a.config
	path := filepath.Join(c.Path, nodedir.RestoreLockName)
	if _, err := os.Stat(path); err != nil {
		return false
	}
	lock, err := c.FS.Lock(path)
	if err == nil {
		_ = os.RemoveAll(filepath.Join(c.Path, nodedir.RestoreStagingName)) // it only takes space
		_ = lock.Close()                                                    // nothing was written
	}
	return errors.Is(err, vfs.ErrLocked)
}
