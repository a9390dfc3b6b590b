package sim

import (
	"fmt"
	"math"

	"github.com/tidelock-raft/tidelock/core"
)

// oracle is the reference state for the checkers: what each disk holds durably according to the
// contract of its store, every entry that was ever seen, and what is committed. It checks nothing
// itself.
//
// When a host starts, the oracle reads its disk and continues with what is really there.
type oracle struct {
	Bystander
	w            *World
	disks        []*diskState
	entries      entryTable      // every entry that was ever seen
	commit       core.Index      // the greatest index known to be committed
	committedLog []core.Position // committed positions by index; zero: not seen

	statuses        []core.GroupStatus // of the hosts after their last steps
	membership      core.Membership    // the newest committed one
	membershipIndex core.Index         // the index of its entry

	// status and digest read a host. Tests replace them.
	status func(*Host) core.GroupStatus
	digest func(*Host) uint64
}

// diskState is the durable state of a host.
type diskState struct {
	hard     core.HardState
	start    core.Position
	entries  []core.Entry // after start
	snapshot core.SnapshotMeta
	voted    map[core.Term]core.NodeID
	writing  []core.Update // the batch that is being written; nil: none
}

func newOracle(w *World) *oracle {
	s := &oracle{w: w, status: (*Host).Status, membership: w.Options.initialMembers()}
	s.digest = func(h *Host) uint64 { return h.Machine.Digest() }
	for _, h := range w.Hosts {
		if h.Up() {
			s.Started(h)
		}
	}
	return s
}

// disk returns the durable state of a host. It is empty at first.
func (s *oracle) disk(id core.NodeID) *diskState {
	for int(id) > len(s.disks) {
		s.disks = append(s.disks, &diskState{voted: map[core.Term]core.NodeID{}})
	}
	return s.disks[id-1]
}

func (d *diskState) last() core.Position {
	if n := len(d.entries); n > 0 {
		return d.entries[n-1].Position
	}
	return d.start
}

// entry returns the entry at an index, or nil if the log does not hold it.
func (d *diskState) entry(i core.Index) *core.Entry {
	if i <= d.start.Index || i > d.last().Index {
		return nil
	}
	return &d.entries[i-d.start.Index-1]
}

// holds reports whether the log holds the position, or a snapshot covers it.
func (d *diskState) holds(at core.Position) bool {
	if at.Index <= d.start.Index {
		return true
	}
	e := d.entry(at.Index)
	return e != nil && e.Position == at
}

// write applies an Update in the order of its fields.
func (d *diskState) write(u *core.Update) {
	if u.Install != nil {
		d.start, d.snapshot, d.entries = u.Install.Position, *u.Install, nil
	}
	if u.Hard.Term != 0 {
		d.hard = u.Hard
		if u.Hard.Vote != 0 {
			d.voted[u.Hard.Term] = u.Hard.Vote
		}
	}
	if len(u.Entries) > 0 {
		keep := max(0, int(u.Entries[0].Index)-int(d.start.Index)-1)
		d.entries = append(d.entries[:min(keep, len(d.entries))], u.Entries...)
	}
	if u.Snapshot != nil {
		d.snapshot = *u.Snapshot
	}
	if e := d.entry(u.Compact); e != nil {
		d.entries = d.entries[u.Compact-d.start.Index:]
		d.start = e.Position
	}
}

// copy returns a copy whose log can be changed independently.
func (d *diskState) copy() *diskState {
	c := *d
	c.entries = append([]core.Entry(nil), d.entries...)
	c.voted = map[core.Term]core.NodeID{} // not needed in a copy
	return &c
}

// Stepped implements Observer. It reads the status once for all checkers, as that is expensive.
func (s *oracle) Stepped(h *Host) { *s.lastStatus(h) = s.status(h) }

// lastStatus returns the status of a host after its last step.
func (s *oracle) lastStatus(h *Host) *core.GroupStatus {
	for int(h.ID) > len(s.statuses) {
		s.statuses = append(s.statuses, core.GroupStatus{})
	}
	return &s.statuses[h.ID-1]
}

// Writing implements Observer.
func (s *oracle) Writing(h *Host, batch []core.Update) {
	s.disk(h.ID).writing = append([]core.Update(nil), batch...)
}

// Wrote implements Observer.
func (s *oracle) Wrote(h *Host, batch []core.Update) {
	d := s.disk(h.ID)
	d.writing = nil
	for i := range batch {
		if batch[i].Group == core.DefaultGroup {
			d.write(&batch[i])
			s.addHolder(h, d, batch[i].Entries)
		}
	}
	if h.amnesia != nil && h.amnesia.isOver(h, s, d) {
		h.amnesia, h.damaged = nil, false
		s.w.countState(StateRefilled)
	}
}

// addHolder notes that a host holds entries durably.
func (s *oracle) addHolder(h *Host, d *diskState, entries []core.Entry) {
	if len(entries) == 0 {
		return
	}
	before := d.start.Term
	if e := d.entry(entries[0].Index - 1); e != nil {
		before = e.Term
	}
	for i := range entries {
		s.addEntry(h, before, &entries[i])
		before = entries[i].Term
		if k := s.entries.at(entries[i].Position); k != nil {
			k.holders |= 1 << h.ID
		}
	}
}

// Started implements Observer.
func (s *oracle) Started(h *Host) {
	d := s.disk(h.ID)
	if found, err := s.read(h); err == nil && found != nil {
		found.voted = d.voted
		if found.hard.Vote != 0 {
			found.voted[found.hard.Term] = found.hard.Vote
		}
		*d = *found
		s.addHolder(h, d, d.entries)
	}
	d.writing = nil
}

// Wiped implements Observer. The host is then checked by the rules for a lost disk
// (core/raft/emptylog.go): it may vote again in a term, but not before it has received all
// committed entries. The content of the new disk is read when the host starts.
func (s *oracle) Wiped(h *Host) {
	*s.disk(h.ID) = diskState{voted: map[core.Term]core.NodeID{}}
}

// damaged reports whether the disk of a host was damaged, so that the loss of data is no fault of
// its store.
func (s *oracle) damaged(id core.NodeID) bool {
	return int(id) <= len(s.w.Hosts) && s.w.Host(id).damaged
}

// read returns the durable state in the store of a host, or nil if there is no store. No faults
// apply.
func (s *oracle) read(h *Host) (*diskState, error) {
	if h.store == nil {
		return nil, nil
	}
	h.inspecting = true
	defer func() { h.inspecting = false }()
	st, err := h.store.State(core.DefaultGroup)
	if err != nil {
		return nil, fmt.Errorf("read state: %w", err)
	}
	d := &diskState{hard: st.Hard, start: st.Start, snapshot: st.Snapshot}
	d.entries, err = h.store.Entries(nil, core.DefaultGroup, st.Start.Index+1, st.Last.Index+1,
		math.MaxInt)
	if st.Start == st.Last {
		err = nil
	}
	if err != nil {
		return nil, fmt.Errorf("read entries: %w", err)
	}
	return d, nil
}

// configurations returns the memberships by which a leader of the term may commit. That is the
// newest in its log and, at the instant at which that is first seen, the previous one. A follower
// (term 0) may also have learned of an entry that was committed by the previous one. If the newest
// is a committed joint membership, the leader leaves it at once, so its successor is possible too.
func (s *oracle) configurations(d *diskState, term core.Term) []core.Membership {
	all, fresh, newest := []core.Membership{d.snapshot.Membership}, term == 0, core.Position{}
	for _, at := range s.entries.memberships {
		own := at.Term == term && at.Index > d.last().Index
		if at.Index > d.snapshot.Index && (own || d.entry(at.Index) != nil && d.holds(at)) {
			k := s.entries.at(at)
			all, newest = append(all, k.membership), at
			fresh = term == 0 || k.firstSeen == s.w.now
		}
	}
	last := all[len(all)-1]
	if !fresh {
		all = all[len(all)-1:]
	}
	if last.Joint() && (newest.Index == 0 || s.quorumHolds(newest, last)) {
		all = append(all, last.Leave())
	}
	return all[max(0, len(all)-3):]
}

// quorum returns the position at index i that a quorum holds durably, as seen by host h.
func (s *oracle) quorum(h *Host, i core.Index, term core.Term) (core.Position, bool) {
	configurations := s.configurations(s.disk(h.ID), term)
	for k := range s.entries.atIndex(i) {
		at := s.entries.atIndex(i)[k].entry.Position
		for _, m := range configurations {
			if s.quorumHolds(at, m) {
				return at, true
			}
		}
	}
	return core.Position{}, false
}

// quorumHolds reports whether a quorum of a membership holds a position durably. A damaged host
// counts if it once held the position.
func (s *oracle) quorumHolds(at core.Position, m core.Membership) bool {
	return isQuorum([]core.Membership{m}, func(id core.NodeID) bool {
		member, _ := m.Find(id)
		lost := m.Placed && int(id) <= len(s.w.Hosts) && member.Disk != s.w.Host(id).diskID
		return !lost && s.disk(id).holds(at) ||
			(lost || s.damaged(id)) && s.entries.at(at).holders>>id&1 == 1
	})
}

// setMembership notes a newly committed membership.
func (s *oracle) setMembership(m core.Membership) {
	for _, was := range s.membership.With(core.Joining) {
		if member, _ := m.Find(was); member.Role&core.Voter != 0 {
			s.w.countState(StatePromoted)
		}
	}
	if m.Joint() {
		s.w.countState(StateJoint)
	}
	s.membership = m
}

// committed returns the committed position at an index, or zero if it is not known.
func (s *oracle) committed(i core.Index) core.Position {
	if i >= core.Index(len(s.committedLog)) {
		return core.Position{}
	}
	return s.committedLog[i]
}

// commitUpTo notes that all entries up to a position are committed.
func (s *oracle) commitUpTo(at core.Position) {
	for core.Index(len(s.committedLog)) <= at.Index {
		s.committedLog = append(s.committedLog, core.Position{})
	}
	for i := at.Index; i > s.commit; i-- {
		s.committedLog[i] = at
		at = core.Position{Term: s.entries.at(at).previousTerm, Index: i - 1}
		if i > s.commit+1 && s.entries.at(at) == nil {
			break
		}
	}
	s.commit = core.Index(len(s.committedLog)) - 1
	for _, p := range s.entries.memberships {
		if p.Index > s.membershipIndex && s.committed(p.Index) == p {
			s.setMembership(s.entries.at(p).membership)
			s.membershipIndex = p.Index
		}
	}
}

// entryTable has every entry that was ever seen, by position. Logs that hold the same position are
// equal up to it, so one table describes all logs.
type entryTable struct {
	byIndex     [][]seenEntry // by index
	memberships []core.Position
}

// seenEntry is an entry with the term of its predecessor and the hosts that have held it durably.
type seenEntry struct {
	entry        core.Entry
	previousTerm core.Term
	holders      uint64 // bit n: host n

	membership core.Membership // of a membership entry
	firstSeen  core.Instant    // when it was first seen
}

func (b *entryTable) atIndex(i core.Index) []seenEntry {
	if i >= core.Index(len(b.byIndex)) {
		return nil
	}
	return b.byIndex[i]
}

// at returns the entry at a position, or nil.
func (b *entryTable) at(p core.Position) *seenEntry {
	seen := b.atIndex(p.Index)
	for i := range seen {
		if seen[i].entry.Term == p.Term {
			return &seen[i]
		}
	}
	return nil
}

// add adds an entry, and returns the previous one at its position, if any.
func (b *entryTable) add(before core.Term, e *core.Entry, now core.Instant) *seenEntry {
	if was := b.at(e.Position); was != nil {
		return was
	}
	for core.Index(len(b.byIndex)) <= e.Index {
		b.byIndex = append(b.byIndex, nil)
	}
	k := seenEntry{entry: *e, previousTerm: before, firstSeen: now}
	if e.Kind == core.EntryMembership {
		k.membership, _, _ = core.DecodeMembership(e.Data) // an invalid one is empty
		b.memberships = append(b.memberships, e.Position)
	}
	b.byIndex[e.Index] = append(b.byIndex[e.Index], k)
	return nil
}
