package server

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// checkMembers compares Config.Peers with the members in the log, which count. Other ids, or no
// address in common as in a copy of the cluster, are an error if the members have never changed:
// after a change, the old configuration still works. Some other addresses are those of moved nodes.
func checkMembers(c Config, store core.Store, hadPeers bool) error {
	state, err := store.State(core.DefaultGroup)
	if errors.Is(err, core.ErrNoGroup) && len(c.Peers) == 0 && hadPeers {
		// The node would start a new cluster instead of getting its data from them.
		return mismatch("Peers", "%s: the log is empty, but this node had peers, which have its data: "+
			"name them with %s ID=HOST:PORT,…", c.Dir, Field("Peers"))
	}
	if errors.Is(err, core.ErrNoGroup) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read members: %w", err)
	}
	if len(c.Peers) == 0 {
		return checkStoredListeners(c, store, state)
	}
	if c.Join {
		return checkJoined(c, store, state)
	}
	held, named := state.Snapshot.Membership, c.Members()
	isSameNodes := slices.EqualFunc(held.Members, named.Members, func(a, b core.Member) bool {
		return a.ID == b.ID && a.Role == b.Role
	})
	if isSameNodes && len(moved(held, named)) < len(named.Members) {
		return warnIfMoved(c, store, state)
	}
	if changed, err := membersChanged(store, state); err != nil {
		return err
	} else if changed {
		return warnIfMoved(c, store, state)
	}
	return mismatch("Peers", "%s: the data belong to a cluster of %s; the flags name %s. Omit %s "+
		"to use the stored membership, as when only this node has moved. If the hosts have new "+
		"addresses, or this is a copy, stop all nodes, and run: tidelock recover DIR… "+
		"--addresses %s --plan", c.Dir, listed(held), listed(named), Field("Peers"),
		strings.ReplaceAll(listed(named), " ", ""))
}

// moved returns the named members that are not held with the same host and port.
func moved(held, named core.Membership) []core.Member {
	return slices.DeleteFunc(slices.Clone(named.Members), func(m core.Member) bool {
		was, _ := held.Find(m.ID)
		_, before := was.Addr.Split()
		_, now := m.Addr.Split()
		return before == now
	})
}

// warnIfMoved warns if the configuration has other addresses than the members, which count.
func warnIfMoved(c Config, store core.Store, state core.State) error {
	held, err := nodedir.NewestMembers(store, state)
	if err != nil {
		return err
	}
	named := c.Members()
	list := moved(held, named)
	if len(list) == len(named.Members) {
		c.Log.Warn("the node uses the addresses in its log, not those of its flags. If the hosts have "+
			"new addresses, or this is a copy, stop all nodes, and run tidelock recover",
			"log", listed(held), "flags", listed(named))
		return nil
	}
	for _, m := range list {
		if was, isMember := held.Find(m.ID); isMember {
			c.Log.Warn("the log has another address for a node than the flags, and the log counts. If "+
				"the node has moved, run tidelock cluster address, unless that was done",
				"member", uint64(m.ID), "log", was.Addr, "flags", m.Addr)
		}
	}
	return nil
}

// checkJoined returns an error if the data belong to a cluster other than the one to join: none of
// its nodes is or was a member. If the ids are equal by chance, the verifier of peers notices
// the other history.
func checkJoined(c Config, store core.Store, state core.State) error {
	held, err := nodedir.NewestMembers(store, state)
	if err != nil {
		return err
	}
	if state.Last.Index == 0 && len(held.With(core.Voter)) > 1 {
		return nil // the log is empty, and the node cannot elect itself
	}
	for _, peer := range c.Peers {
		if _, member := held.Find(peer.ID); member || held.Retired.Has(peer.ID) {
			return nil
		}
	}
	return invalid("Join", ": %s holds the data of another cluster, of %s. To join as an empty "+
		"node, move the directory away", c.Dir, listed(held))
}

// membersChanged reports whether the members may have changed: the first entries are compacted, or
// the log has another membership. The ids of disks do not count.
func membersChanged(store core.Store, state core.State) (bool, error) {
	isRecovered := len(state.Snapshot.Membership.With(core.Joining)) > 0 // and its log set aside
	if state.Snapshot.Index > 0 || isRecovered {
		return true, nil
	}
	for e, err := range nodedir.Entries(store, state.Start.Index+1, state.Last.Index+1) {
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
		members = members.WithAPIs(func(core.Member) string { return "" }).WithoutTransients()
		members.Placed, members.Level = false, 0
		if !members.Equal(state.Snapshot.Membership) {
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
