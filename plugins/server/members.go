package server

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// checkMembers compares Config.Peers with the members in the log, which count. A difference is an
// error only if the members have never changed: after a change, the old configuration still works.
func (p *parts) checkMembers() error {
	state, err := p.store.State(core.DefaultGroup)
	if errors.Is(err, core.ErrNoGroup) && len(p.Peers) == 0 {
		return p.checkAlone()
	}
	if errors.Is(err, core.ErrNoGroup) || len(p.Peers) == 0 {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read members: %w", err)
	}
	if p.Join {
		return p.checkJoined(state)
	}
	held, named := state.Snapshot.Membership, p.Members()
	if held.Equal(named) {
		return nil
	}
	if changed, err := p.membersChanged(state); err != nil || changed {
		return err
	}
	return mismatch("Peers", "%s: the data belong to a cluster of %s; the flags name %s. Omit %s "+
		"to use the stored membership", p.Dir, listed(held), listed(named), Field("Peers"))
}

// checkAlone returns an error if a node without a log and without Config.Peers has had peers: it
// would start a new cluster instead of getting its data from them.
func (p *parts) checkAlone() error {
	if !p.records.HasHeardPeers() {
		return nil
	}
	return mismatch("Peers", "%s: the log is empty, but this node had peers, which have its data: "+
		"name them with %s ID=HOST:PORT,…", p.Dir, Field("Peers"))
}

// checkJoined returns an error if the data belong to a cluster other than the one to join: none of
// its nodes is or was a member. If the ids are equal by chance, verifier notices the other history.
func (p *parts) checkJoined(state core.State) error {
	held, err := nodedir.NewestMembers(p.store, state)
	if err != nil {
		return err
	}
	if state.Last.Index == 0 && len(held.With(core.Voter)) > 1 {
		return nil // the log is empty, and the node cannot elect itself
	}
	for _, peer := range p.Peers {
		if _, member := held.Find(peer.ID); member || held.Retired.Has(peer.ID) {
			return nil
		}
	}
	return invalid("Join", ": %s holds the data of another cluster, of %s. To join as an empty "+
		"node, move the directory away", p.Dir, listed(held))
}

// membersChanged reports whether the members may have changed: the first entries are compacted, or
// the log has another membership. The ids of disks do not count.
func (p *parts) membersChanged(state core.State) (bool, error) {
	if state.Snapshot.Index > 0 {
		return true, nil
	}
	for e, err := range nodedir.Entries(p.store, state.Start.Index+1, state.Last.Index+1) {
		if err != nil {
			return false, fmt.Errorf("read members: %w", err)
		}
		if e.Kind != core.EntryMembership {
			continue
		}
		members, _, err := core.DecodeMembership(e.Data)
		if err != nil {
			return false, fmt.Errorf("read members: %w", err)
		}
		members = members.Place(func(core.Member) core.DiskID { return 0 })
		members = members.WithAPIs(func(core.Member) string { return "" })
		if members.Placed, members.Level = false, 0; !members.Equal(state.Snapshot.Membership) {
			return true, nil
		}
	}
	return false, nil
}

// listed returns members as text: 1=a:9001, 2=b:9002.
func listed(m core.Membership) string {
	var list []string
	for _, member := range m.Members {
		list = append(list, fmt.Sprintf("%d=%s", member.ID, member.Addr))
	}
	return strings.Join(list, ", ")
}
