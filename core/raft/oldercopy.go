package raft

import "github.com/tidelock-raft/tidelock/core"

// olderCopy returns the evidence in a rejection of an entry that the peer had acknowledged before
// the Append was sent. A follower acknowledges only durable entries, and keeps them within a term.
// So if both replies name the same disk, that disk has lost the entry. There is no evidence if the
// node has a new disk, or names none.
func (p *peer) olderCopy(rejection *core.Message) (c core.OlderCopy, ok bool) {
	return core.OlderCopy{
		Node: p.id, Disk: p.matchDisk, Witness: rejection.To, LostEntries: true,
		Group: rejection.Group, Index: p.match,
	}, p.matchDisk != 0 && p.matchDisk == rejection.Disk()
}
