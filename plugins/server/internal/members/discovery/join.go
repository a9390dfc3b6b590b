package discovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

const (
	// waitPeriod is the time between two surveys of a node that waits, or misses a member.
	waitPeriod = 500 * time.Millisecond
	// removalTime bounds the survey by which a node with data learns of its removal before it starts.
	removalTime = time.Second
	// reasonPause is the time after which a waiting node logs the same reason again.
	reasonPause = time.Minute
)

// Resume returns the seat of a node that has an id, and false for a node that must Join. A node
// that was removed while it was stopped learns it here, if the leader answers at once.
func (a *Agent) Resume(ctx context.Context) (Seat, bool, error) {
	if own := a.describe(); own.History != 0 {
		ctx, cancel := context.WithTimeout(ctx, removalTime)
		defer cancel()
		if err := a.retireIfRemoved(a.survey(ctx)); err != nil {
			return Seat{}, false, err
		}
	} else if own.IsRestored {
		if err := a.formIfContested(ctx); err != nil {
			return Seat{}, false, err
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if d := a.holdings.current; d != nil {
		return Seat{ID: cmp.Or(a.config.ID, d.Node), Dir: d.path}, true, nil
	}
	return Seat{}, false, nil
}

// isRemovedIn reports whether the leader of a node's history has removed the node.
func isRemovedIn(s *survey, own *description) bool {
	return slices.ContainsFunc(s.nodes, func(n *node) bool {
		return n.isOf(own.Cluster, own.History) && n.hasRetired(own.Node)
	})
}

// retireIfRemoved records the removal of a node that does not run, which then has no id.
func (a *Agent) retireIfRemoved(s *survey) error {
	if !isRemovedIn(s, a.describe()) {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	d, err := readDirectory(&a.config, a.holdings.current.path)
	if d == nil {
		return err
	}
	d.Removed = true
	if err := d.write(a.config.FS); err != nil {
		return err
	}
	a.config.Log.Warn("this node was removed from its cluster while it was stopped; its directory "+
		"is kept, but no longer used, and the node tries to join as a new one",
		"former", uint64(d.Node), "data", d.path)
	a.holdings.former = append(a.holdings.former, *d)
	a.hold(nil)
	if a.lock == nil {
		err = a.lockPath()
	}
	a.acceptOwnWrites()
	return cmp.Or(a.holdings.checkFixedID(&a.config), err)
}

// Wait declares that the node has no log, although it may have an id. Join must follow.
func (a *Agent) Wait() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.isWaiting = true
	a.acceptOwnWrites()
}

// Join waits until a leader gives the node an id, or Init makes it the founder of a new cluster.
// The id is durable when Join returns. Errors: that of ctx, ErrDataAppeared, *DirError, and those
// of the disk.
func (a *Agent) Join(ctx context.Context) (Seat, error) {
	var logged time.Time
	for {
		seat, cause, reason, err := a.tryToJoin(ctx)
		if cause == "" {
			return seat, err
		}
		if ctx.Err() == nil && (a.setReason(cause, reason) || time.Since(logged) >= reasonPause) {
			a.config.Log.Info("node is waiting for its cluster", "reason", reason)
			logged = time.Now()
		}
		select {
		case <-ctx.Done():
			return Seat{}, ctx.Err()
		case <-a.founded:
			own := a.describe()
			return Seat{ID: own.Node, Dir: a.dirOf(own.Node)}, nil
		case <-time.After(waitPeriod):
		}
	}
}

// tryToJoin is one attempt of Join. cause is empty unless the node goes on waiting.
func (a *Agent) tryToJoin(ctx context.Context) (seat Seat, cause, reason string, err error) {
	s := a.survey(ctx)
	if reason, err = a.followPath(); reason != "" {
		return seat, core.WaitsForData, reason, nil
	}
	if err == nil {
		err = a.retireIfRemoved(s)
	}
	if err != nil {
		return seat, "", "", err
	}
	if s.unlisted != "" {
		return seat, core.WaitsForName, s.unlisted, nil
	}
	leader, cause, reason := chooseLeader(s, a.describe())
	if leader == nil {
		return seat, cause, reason, nil
	}
	granted, err := a.askForID(ctx, leader)
	if err != nil {
		return seat, core.WaitsForID, fmt.Sprintf("the leader, node %d at %s, has given it no id: %v",
			leader.Node, leader.Address, err), nil
	}
	if seat, err = a.take(granted); errors.Is(err, errPathChanged) {
		return seat, core.WaitsForData, err.Error(), nil
	}
	return seat, "", "", err
}

// setReason records why the node waits, and reports whether that is new.
func (a *Agent) setReason(cause, reason string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	isNew := a.isWaiting && reason != a.reason
	a.cause, a.reason = cause, reason
	return isNew
}

// chooseLeader returns the leader that a waiting node is to ask for an id, or else why it waits.
func chooseLeader(s *survey, own *description) (leader *node, cause, reason string) {
	var members []*node
	for _, n := range s.nodes {
		hasLog := !n.isWaiting() && n.State != core.DiscoveryRemoved
		if n.Cluster == own.Cluster && hasLog && !n.Stranger {
			members = append(members, n)
			if n.Leads && (leader == nil || len(leader.Members) < len(n.Members)) {
				leader = n
			}
		}
	}
	arriving := slices.IndexFunc(s.nodes, func(n *node) bool {
		return n.Cluster == own.Cluster && n.hasNewData() && n.Process != own.Process
	})
	hasServed := slices.ContainsFunc(members, func(n *node) bool {
		return n.State != core.DiscoveryForming
	})
	descendants := s.descendantsOf(members...)
	switch {
	case arriving >= 0 && !hasServed: // a new cluster must not get its voters beside that data
		return nil, core.WaitsForLeader, fmt.Sprintf("data has appeared on the node at %s, which has "+
			"yet to start from it", s.nodes[arriving].Address)
	case len(members) == 0:
		return nil, core.WaitsForCluster, describeNoCluster(s, own)
	case hasSeveralHistories(members, leader):
		return nil, core.WaitsForHistory, "it joins no cluster while it sees several: " +
			listHistories(members)
	case len(descendants) > 0:
		return nil, core.WaitsForHistory, "it joins no cluster that was restored or recovered as " +
			"another: " + listHistories(slices.Concat(members, descendants))
	case own.History != 0 && leader != nil && leader.History != own.History:
		return nil, core.WaitsForHistory, fmt.Sprintf("%s belongs to history %v, but it sees %s. To "+
			"join those nodes, move the directory away", own.Dir, own.History, listHistories(members))
	case leader == nil:
		return nil, core.WaitsForLeader, describeNoLeader(members)
	}
	return leader, "", ""
}

// hasSeveralHistories reports whether nodes with logs belong to different clusters. A node that
// does not know its history yet is a cluster of its own, unless the leader has it as a member.
func hasSeveralHistories(members []*node, leader *node) bool {
	var history core.HistoryID
	for _, n := range members {
		isIt := func(m Peer) bool { return m.ID == n.Node && n.Addresses.has(m.Addr) }
		isStranger := n.History == 0 && leader != nil && n != leader &&
			!slices.ContainsFunc(leader.Members, isIt)
		history = cmp.Or(history, n.History)
		if isStranger || n.History != 0 && n.History != history {
			return true
		}
	}
	return false
}

func listHistories(members []*node) string {
	var parts []string
	for _, n := range members {
		parts = append(parts, fmt.Sprintf("node %d at %s with history %v", n.Node, n.Address, n.History))
	}
	return english.WordSeries(parts, "and")
}

func describeNoLeader(members []*node) string {
	var ids []string
	for _, n := range members {
		if n.Leader != 0 {
			return fmt.Sprintf("the leader, node %d, does not answer on its discovery port: it has "+
				"just stopped, or runs without --discover", n.Leader)
		}
		ids = append(ids, fmt.Sprint(n.Node))
	}
	return "its cluster has no leader to give it an id; nodes with data: " +
		english.WordSeries(ids, "and")
}

func describeNoCluster(s *survey, own *description) string {
	if n := s.restoring(); n != nil {
		return "tidelock restore reads a backup on the host of the node at " + n.Address
	}
	waiting, foreign := 1, ""
	for _, n := range s.nodes {
		if n.Cluster != own.Cluster {
			foreign = fmt.Sprintf("; the node at %s is of cluster %q, not %q", n.via, n.Cluster,
				own.Cluster)
		} else if n.isWaiting() && n.Process != own.Process {
			waiting++
		}
	}
	text := fmt.Sprintf("no node with data answers (waiting nodes: %d%s", waiting, foreign)
	if len(s.failures) > 0 {
		text += fmt.Sprintf("; %s: %s", s.failures[0].Address, s.failures[0].Error)
	}
	if own.HasData {
		return text + "). Start the other nodes of its cluster"
	}
	return text + "). If the cluster has had data, check that the volumes are mounted at " + own.Dir +
		"; if they are lost, run tidelock restore with a backup; if it is new, run " +
		"tidelock node init once"
}

// askForID sends join to a leader.
func (a *Agent) askForID(ctx context.Context, leader *node) (granted joinAnswer, err error) {
	c, own := &a.config, a.describe()
	a.mu.Lock()
	q := joinRequest{
		Cluster: c.Cluster, History: leader.History, Machine: c.Machine, Process: a.process,
		Address: c.Address, Addr: own.Addr, Addresses: c.Addrs, Want: own.Node,
		Above: a.holdings.highestFormer(), Zone: c.Zone, IsLearner: c.IsLearner,
	}
	a.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	err = a.client.post(ctx, leader.via, pathJoin, q, &granted)
	isValid := granted.Node != 0 && len(granted.Peers) > 0 && (q.Want == 0 || granted.Node == q.Want)
	if err == nil && !isValid {
		err = errNoDiscovery
	}
	return granted, err
}

// take stores the id and the history that a leader has granted. A node that was made the founder
// meanwhile stays the founder. Errors: as claim.
func (a *Agent) take(granted joinAnswer) (Seat, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	held := a.holdings.current
	if !a.isWaiting {
		return Seat{ID: held.Node, Dir: held.path}, nil
	}
	d, err := a.claim(func() (d *directory, err error) {
		if held == nil {
			d, err = a.newDirectory(granted.Node)
		} else if d, err = readDirectory(&a.config, held.path); d == nil { // a start may have changed it
			return nil, cmp.Or(err, error(&DirError{held.path + " has lost its files"}))
		}
		d.History, d.Forming = granted.History, granted.IsForming
		return d, err
	})
	if err != nil {
		return Seat{}, err
	}
	a.hasJoined.Store(true)
	a.config.Log.Info("node has joined its cluster", "id", uint64(d.Node), "history", d.History.ID)
	return Seat{ID: d.Node, Dir: d.path, Peers: granted.Peers}, nil
}

// newDirectory returns the directory for a new id, which is not written yet.
func (a *Agent) newDirectory(id core.NodeID) (*directory, error) {
	d := &directory{a.dirOf(id), nodedir.NewIdentity(id, a.config.Cluster, a.config.Store)}
	kept, err := readDirectory(&a.config, d.path)
	if kept != nil {
		err = &DirError{fmt.Sprintf("this node would be node %d, but %s holds other data; start the "+
			"node again to use that directory, or move it away", id, d.path)}
	}
	return d, err
}

func (a *Agent) dirOf(id core.NodeID) string {
	if a.config.ID != 0 {
		return a.config.Path
	}
	return DirOf(a.config.Path, id)
}
