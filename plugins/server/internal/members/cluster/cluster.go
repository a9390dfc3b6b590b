// Package cluster holds what a node knows of its cluster: the newest machine directory, the members
// and their addresses, and whether the node was removed.
//
// It only reads the node. Package machines changes the directory.
package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// CatchUpLimit bounds the wait for the leader of core.DefaultGroup.
const CatchUpLimit = 2 * time.Second

// Config describes a node and the peers that it was started with.
type Config struct {
	Node      core.NodeID
	APIListen string // host:port for clients
	Peers     []Peer

	CutOffAfter time.Duration // see node.Config

	// Missing returns the members that discovery does not find. It is nil unless the cluster heals.
	Missing func() []core.NodeID
}

// State is what a node knows of its cluster. Its methods may be called from several goroutines.
// Only CatchUp blocks.
type State struct {
	config Config
	ownAPI string // APIAddr of this node, which each of a leader's replies has

	// Set by Attach.
	node    *node.Node
	applied func() *directory.Directory

	newest    atomic.Pointer[directory.Directory] // see Directory
	members   atomic.Pointer[[]core.MemberStatus] // nil: not yet known
	isRemoved atomic.Bool
}

// New returns a State that knows only the addresses of its Config.
func New(c Config) *State {
	s := &State{config: c}
	if HostOf(c.APIListen) != "" {
		s.ownAPI = c.APIListen
	}
	return s
}

// Attach names the node, before that starts. Only the methods for addresses work without it.
func (s *State) Attach(n *node.Node) { s.node, s.applied = n, n.Directory() }

// Group returns the status of a group at the node; the zero value if it is not open.
func (s *State) Group(g core.GroupID) core.GroupStatus {
	status, _ := s.node.GroupStatus(g)
	return status
}

// Applied returns the directory as of the newest applied entry.
func (s *State) Applied() *directory.Directory { return s.applied() }

// Directory returns the newest copy of the directory that this incarnation has seen. A resync may
// set the state back for a moment; machines do not vanish meanwhile.
func (s *State) Directory() *directory.Directory {
	for d := s.applied(); ; {
		seen := s.newest.Load()
		if seen != nil && seen.Index >= d.Index {
			return seen
		}
		if s.newest.CompareAndSwap(seen, d) {
			return d
		}
	}
}

// CatchUp waits until the node has applied all that core.DefaultGroup had acknowledged
// before the call. Errors: core.ErrClosed, and a core.ErrBusy that says what has failed.
// A node that is cut off returns at once, with a core.ErrNotLeader that is an api.ErrCutOff.
func (s *State) CatchUp(ctx context.Context) error {
	if why := s.WhyCutOff(core.DefaultGroup); why != nil {
		return fmt.Errorf("%w: %w", &core.NotLeaderError{}, why)
	}
	reply, err := new(api.Sender).Do(ctx, s.node, core.Request{
		Group: core.DefaultGroup, Kind: core.RequestQuery, Level: core.Linearizable,
		User: access.NodeUser,
	}, api.Retry{NoLeader: true, Busy: true, Timeout: CatchUpLimit})
	switch {
	case err == nil || reply.Result.Failure != nil: // the result does not matter
		return nil
	case errors.Is(err, core.ErrClosed):
		return err
	}
	return answer.Busy(fmt.Sprintf("node %d cannot read the cluster's list of machines now (%v); try "+
		"again", s.config.Node, err))
}

// IsUnplaced implements node.Config.IsUnplaced.
func (s *State) IsUnplaced(id core.GroupID) bool {
	g := s.Directory().Group(id)
	return g != nil && !slices.Contains(g.Holders, s.config.Node)
}

// SetRemoved records that the node was removed from the cluster.
func (s *State) SetRemoved() { s.isRemoved.Store(true) }

// IsRemoved reports whether SetRemoved was called.
func (s *State) IsRemoved() bool { return s.isRemoved.Load() }
