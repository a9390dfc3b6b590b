package capacity

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/core"
)

// refusalRounds is how long a refusal counts.
const refusalRounds = 300

// replica is what a Guard knows of one of its node's replicas. Numbers are bytes, or rounds.
type replica struct {
	Replica
	openedAt int // its first round

	// The members of its group in this round.
	members    []member
	isExcluded bool // the member that this replica is

	// The disk.
	next   estimate
	relief relief

	// The memory.
	size        int64 // of its state and events, as bounds count it; in Go, its memory
	memory      int64 // of its state, with the copies of a machine in Go
	grown       int64 // the change of its rows since the last round
	wasBehind   bool  // it was catching up, so the other members may have had that change for long
	backlog     int64 // the expected growth by entries that are not applied yet
	lastApplied core.Index
	appliedAt   int // the round in which lastApplied changed
	peaks       peaks
	watches     bool // its machine observes its functions

	// The entries that may have no bound for this node; see Brake.
	gatedAt     int // the last round in which it had a gate, or its first
	unboundedTo core.Index

	// Admission.
	logged, stored tally   // what its commands add to the log, and to the memory
	forDisk        refusal // the last one, until a command of that length fits
	forMemory      refusal // the last one
	byBound        refusal // the largest growth that a bound has recently refused
	forRoom        wait    // commands lack room that a snapshot may free
	forSnapshot    wait    // commands would take the room of a snapshot
	forSize        wait    // only a snapshot can show whether room is left
	waitingLog     int64   // LogBytes when the last command waited forSnapshot
	trials         trials
	bounds         roundBounds
}

// refusal records that a machine was refused so many bytes. The zero value is none.
type refusal struct {
	round       int
	bytes, size int64 // size is replica.size at that time
}

// recent returns the bytes of the refusal if it still counts, and otherwise zero.
func (r refusal) recent(round int) int64 {
	if round-r.round > refusalRounds {
		return 0
	}
	return r.bytes
}

func newReplica(m *Replica, round int) *replica {
	r := &replica{openedAt: round, gatedAt: round}
	r.relief.askedAt, r.peaks.since = round-minRestRounds, m.SnapshotIndex
	return r
}

// update begins a round with the measurements of the replica. For behindTo, see follower.
func (r *replica) update(m *Replica, self core.NodeID, behindTo core.Index, round int) {
	r.grown = 0
	if r.IsMeasured {
		r.grown = m.Held - m.Past - (r.Held - r.Past)
	}
	hasLed := r.Leader == self && m.Leader == self
	r.wasBehind = !hasLed && r.Applied < behindTo
	r.Replica = *m
	r.size, r.memory, r.backlog, r.bounds = 0, 0, 0, roundBounds{}
	r.next.update(m)
	r.trials.expire(round)
	r.byBound.bytes = r.byBound.recent(round)
	if m.Refused > 0 && m.Refused >= r.byBound.bytes {
		r.byBound = refusal{round: round, bytes: m.Refused}
	}
}

// fileBytes returns the size of the snapshot and the log.
func (r *Replica) fileBytes() int64 { return r.SnapshotBytes + r.LogBytes }

// kept returns the size of the results that are kept for idempotency keys and sessions.
func (r *Replica) kept() int64 { return r.KeyBytes + r.ReplyBytes }

// footprint returns the memory of the state with the kept results.
func (r *replica) footprint() int64 { return r.memory + r.kept() }

// snapshotSize returns the size of the snapshot that the disks must have room for. After a refusal
// it is a sixteenth higher, or growth would resume with each segment of the log that is freed.
func (r *replica) snapshotSize(round int) int64 {
	if r.forDisk.recent(round) == 0 {
		return r.next.size
	}
	return r.next.size + r.next.size/16
}

// estimate is the expected size of the next snapshot of a replica. Numbers are bytes.
type estimate struct {
	size      int64
	least     int64 // size, if the log has not grown a machine that does not know its size
	unsaved   int64 // the growth of state since the newest snapshot that size may lack
	newlyKept int64 // the kept results that the newest snapshot does not have

	// state is the size of the machine with its events and kept results, or zero if that is unknown.
	// It counts more for each row than a snapshot needs.
	state      int64
	isChanging bool // state differs from that of the last round

	keptIn, keptThen int64 // the size of the newest snapshot, and the kept results in it

	stateIn    int64 // keptIn, as of the last round with a state
	stateThen  int64 // state when that snapshot was first seen
	stateSaved int64 // about the least that state was when that snapshot was begun
	stateAsked int64 // state when the next snapshot was first asked for; zero: none was
	stateLast  int64 // state in the last round that had one
	statePeak  int64 // the highest since the round before that snapshot was seen
	stale      int64 // what that snapshot may hold beyond stateThen, until another is asked for
}

// update estimates the next snapshot. That has at most the old one, the log and the results kept
// since, unless an attempt has shown more. It also has at most the state, and what the old one had
// beyond the state.
func (e *estimate) update(r *Replica) {
	if e.keptIn != r.SnapshotBytes || r.LogBytes == 0 {
		e.keptIn, e.keptThen = r.SnapshotBytes, min(r.kept(), r.SnapshotBytes)
	}
	e.newlyKept = max(r.kept()-e.keptThen, 0)
	e.size = max(r.fileBytes()+e.newlyKept, r.Attempted)
	e.least = max(r.SnapshotBytes+e.newlyKept, r.Attempted)
	e.state, e.unsaved, e.isChanging = 0, 0, false
	if !r.IsGrowing {
		return
	}
	e.state = r.Size + r.Events + r.kept()
	if e.stateIn != r.SnapshotBytes || r.LogBytes == 0 {
		e.seeSnapshot(r)
	}
	e.isChanging = e.state != e.stateLast
	e.stateLast, e.statePeak = e.state, max(e.statePeak, e.state)
	e.size = min(e.size, e.state+max(r.SnapshotBytes-e.stateThen, 0))
	e.least = e.size
	e.unsaved = max(r.SnapshotBytes+e.state-e.stateSaved-e.size, 0)
}

// seeSnapshot notes a new snapshot. Deletions and growth may have followed it before this round.
func (e *estimate) seeSnapshot(r *Replica) {
	e.stale = min(e.statePeak, r.SnapshotBytes) - e.state
	e.stateSaved = e.state
	if r.LogBytes > 0 {
		e.stateSaved = min(e.state, cmp.Or(e.stateAsked, e.stateLast, e.state))
	}
	e.stateIn, e.stateThen, e.statePeak, e.stateAsked = r.SnapshotBytes, e.state, e.stateLast, 0
}

// drift returns the bytes by which the state differs from the newest snapshot.
func (e *estimate) drift() int64 { return max(e.state-e.stateThen, e.stateThen-e.state, e.stale) }
