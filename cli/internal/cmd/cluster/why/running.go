package why

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	// checkTime is the least timeout of a request for a check, which a node answers within 5 s.
	checkTime = 7 * time.Second
	// codeGoesOn is the failure of such a request whose check takes longer.
	codeGoesOn = "log"
	// pollTime is the time between two looks at a check that goes on.
	pollTime = 500 * time.Millisecond
)

// inspection is the result of checking a data directory.
type inspection struct {
	dir       string
	id        core.NodeID // zero: its identity cannot be read
	err       error       // of examine; nil if that has only found the directory in use
	isInUse   bool
	unchecked string // why a directory in use was not checked; empty: its node has checked it
}

// inspect examines a directory. If a node runs on it, that node is asked to check it, because only
// it knows which files are complete.
func (o Options) inspect(ctx context.Context, nodes []diagnose.Node, dir string) inspection {
	in := inspection{dir: dir}
	in.id, in.err = examine(dir, o.Stores)
	in.isInUse = errors.Is(in.err, vfs.ErrLocked) ||
		in.err != nil && !errors.Is(in.err, fs.ErrNotExist) && isLocked(dir)
	if !in.isInUse {
		return in
	}
	owner, lost := nodedir.ReadIdentity(vfs.OS(), dir)
	in.unchecked = "its node does not answer here"
	candidates := ownersOf(nodes, owner.Disk)
	if lost != nil || len(candidates) == 0 { // any node may be the one with a damaged identity
		candidates = ownersOf(nodes, 0)
	}
	results := map[*diagnose.Node]error{}
	for _, n := range candidates {
		results[n] = o.requestCheck(ctx, n, nil)
	}
	if len(candidates) > 1 || !errors.Is(in.err, vfs.ErrLocked) {
		in.id, in.err = examine(dir, o.Stores) // its node may have repaired a small file
		owner, _ = nodedir.ReadIdentity(vfs.OS(), dir)
	}
	if errors.Is(in.err, vfs.ErrLocked) {
		in.err = nil
	}
	for _, n := range candidates {
		if n.Status.Node == owner.Node && n.Status.DiskID == owner.Disk {
			in.unchecked = describeCheck(n.Status, results[n])
		}
	}
	return in
}

func isLocked(dir string) bool {
	lock, err := datadir.Lock(dir)
	if err == nil {
		_ = lock.Close() // it was only tried
	}
	return errors.Is(err, vfs.ErrLocked)
}

// ownersOf returns the answering nodes that run on a disk, or for zero on any.
func ownersOf(nodes []diagnose.Node, disk core.DiskID) (list []*diagnose.Node) {
	for i := range nodes {
		if n := &nodes[i]; n.Group() != nil && !n.IsGateway() && (disk == 0 || n.Status.DiskID == disk) {
			list = append(list, n)
		}
	}
	return list
}

// checkAll has the answering nodes check their files, side by side, and waits for that. It
// describes the checks that have failed.
func (o Options) checkAll(ctx context.Context, nodes []diagnose.Node) []string {
	owners := ownersOf(nodes, 0)
	unchecked := make([]string, len(owners))
	onWait := sync.OnceFunc(func() {
		fmt.Fprintln(o.Err, "waiting for the nodes, which read their files slowly to spare their disks")
	})
	var running sync.WaitGroup
	for i, n := range owners {
		running.Go(func() {
			if why := describeCheck(n.Status, o.requestCheck(ctx, n, onWait)); why != "" {
				unchecked[i] = "a data directory: " + why
			}
		})
	}
	running.Wait()
	return slices.DeleteFunc(unchecked, func(why string) bool { return why == "" })
}

// requestCheck has a node check its files now. If that goes on after the answer, and onWait is not
// nil, it calls onWait and waits for the end.
func (o Options) requestCheck(ctx context.Context, n *diagnose.Node, onWait func()) error {
	if n.Status.Files == nil {
		return errors.ErrUnsupported
	}
	data, err := json.Marshal(core.LogRequest{Check: true})
	if err != nil {
		return fmt.Errorf("encode request: %w", err)
	}
	c, err := o.OfCluster().Connect(client.Config{
		Endpoints: []string{n.Endpoint}, Timeout: max(o.Timeout, checkTime),
	})
	if err != nil {
		return err
	}
	defer c.Close()
	asked := time.Now()
	_, err = c.Do(ctx, client.Request{Kind: core.RequestLog, Data: data, Target: n.Endpoint})
	if f, ok := errors.AsType[*core.Failure](err); !ok || f.Code != codeGoesOn || onWait == nil {
		return err
	}
	onWait()
	return awaitCheck(ctx, c, n.Endpoint, asked)
}

// awaitCheck waits until a node has ended a check that began after a time, or no longer answers.
func awaitCheck(ctx context.Context, c connect.Client, endpoint string, after time.Time) error {
	for {
		s, err := c.Status(ctx, endpoint)
		waited := time.Since(after)
		waited += waited/1000 + 50*time.Millisecond // the node's clock may run faster
		switch f := s.Files; {
		case err != nil:
			return err
		case f == nil:
			return errors.ErrUnsupported
		case f.Checks > 0 && f.AgoMS+f.TookMS <= waited.Milliseconds():
			return nil
		}
		if err := sleep.For(ctx, pollTime); err != nil {
			return err
		}
	}
}

// describeCheck says why a request for a check has failed, and how old the last check is.
func describeCheck(s *core.NodeStatus, failure error) string {
	switch {
	case failure == nil:
		return ""
	case s.Files == nil:
		return fmt.Sprintf("node %d makes no checks while it runs; %s", s.Node, program.StopGate)
	case s.Files.Checks == 0:
		return quote.Sprintf("node %d has not checked it since its start; a new check: %v", s.Node,
			failure)
	}
	ago := (time.Duration(s.Files.AgoMS) * time.Millisecond).Truncate(time.Second)
	return quote.Sprintf("node %d has last checked it %v ago; a new check: %v", s.Node, ago, failure)
}
