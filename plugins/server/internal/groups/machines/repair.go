package machines

import (
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
)

// How a damaged replica is replaced.
//
//  1. The node closes it, so it neither votes nor acknowledges entries.
//  2. The other replicas commit a new entry. So a majority, without this node, has on its disks all
//     that was ever committed. A leader alone would not prove that: it may be the only other copy.
//  3. The node deletes the log and the snapshots. The record stays.
//  4. The reconciler finds a record without a log, as after the loss of a disk. It records a new
//     disk id, and then creates an empty log.
//
// After a crash before the log is deleted, the replica is opened again, and has forgotten nothing.
// After a later one, step 4 follows. So the old disk id is never used with another log.

// confirmTime bounds the wait for step 2.
const confirmTime = 3 * time.Second

// repair takes steps 2 and 3.
func (f *Follower) repair(r *replicas.Replica, done func(error)) {
	if g := f.config.Cluster.Directory().Group(r.ID()); g == nil ||
		g.Seed != nil && g.Seed.Node == f.config.Node {
		done(errors.New("the replica is damaged, and is kept because it may be the only copy of its " +
			"machine; run tidelock cluster why"))
		return
	}
	f.onDisk.Go(func() { // ended by confirmTime, and by the node
		err := f.commitElsewhere(r.ID())
		if err == nil {
			r.Log().Warn("deleting a damaged replica: a majority has the data", "group", r.ID())
			err = f.node.Delete(r.ID())
		}
		f.post(func() {
			if err == nil {
				f.config.Replicas.EndRepair(r)
				r.Log().Warn("a damaged replica is deleted, and will be fetched again", "group", r.ID())
			}
			done(err)
		})
	})
}

// commitElsewhere has the replicas of a group on other nodes commit an empty entry.
func (f *Follower) commitElsewhere(g core.GroupID) error {
	replies := make(chan core.Reply, 1)
	f.config.Relay.Submit([]core.Request{{
		Group: g, Kind: core.RequestProbe, Deadline: time.Now().Add(confirmTime).UnixNano(),
		Caller: callerFunc(func(r core.Reply) { replies <- r }),
	}})
	var reply core.Reply
	select {
	case reply = <-replies:
	case <-time.After(confirmTime):
		reply.Err = fmt.Errorf("no answer within %v", confirmTime)
	}
	if reply.Err == nil && reply.Result.Failure != nil {
		reply.Err = reply.Result.Failure
	}
	if reply.Err != nil {
		return fmt.Errorf("it is damaged, and is kept until a majority works without it: %w", reply.Err)
	}
	return nil
}
