package space

import (
	"cmp"
	"fmt"
	"maps"
	"math/bits"
	"sort"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

const (
	// maxHeadroom is the room, in bytes, from which the disks give no bound to calls, timers and
	// answers.
	maxHeadroom = 256 << 20

	// A call that is expected to grow the state is tried nevertheless. The calls of one length may
	// add unit/trialShare to the log in each round, and trialRounds times that at once.
	trialShare, trialRounds = 256, 50
	// maxExactBytes is the length up to which each length has its own trials. Longer calls share them
	// with those whose length has the same three highest bits.
	maxExactBytes = 1 << 10
)

// bounding is the state of AdmitBounded.
type bounding struct {
	round  int
	sizes  map[core.GroupID]int64 // with the events, at the first deferred command of the round
	trials map[trialKey]float64   // the round by which the trials so far are paid; not in the past
}

type trialKey struct {
	group  core.GroupID
	length int
}

// begin forgets what does not outlast a round.
func (b *bounding) begin(round int) {
	if b.sizes == nil {
		b.sizes, b.trials = map[core.GroupID]int64{}, map[trialKey]float64{}
	}
	if round != b.round {
		b.round = round
		clear(b.sizes)
		maps.DeleteFunc(b.trials, func(_ trialKey, paid float64) bool { return paid <= float64(round) })
	}
}

// AdmitBounded is Admit from core.LevelBounds on. It may admit a command under a bound, which every
// replica enforces. The expected growth then only keeps a flood of refused calls out of the log.
func (k *Keeper) AdmitBounded(c Command) (*session.Bound, *core.Failure) {
	least, isBoundable, isDeferred := int64(0), false, false
	if m := c.Machine; m.Growing != nil && m.Estimator != nil && len(c.Data) > 0 {
		least, isBoundable, isDeferred = m.Estimator.RoomFor(c.Data)
	}
	if !isBoundable {
		return nil, k.Admit(c)
	}
	k.bounding.begin(int(k.lastRound.Load()))
	if k.memory.view.Load().pausesWork(&c) {
		return nil, busy()
	}
	if least > 0 {
		if f := k.lacks(&c, least, true); f != nil {
			k.noteWaiting(&c, least)
			return nil, f
		}
	}
	var b *session.Bound
	switch f := k.Admit(c); {
	case f == nil && isDeferred:
		b = k.deferredBound(&c)
	case f == nil:
		if f := k.lacks(&c, int64(c.Bytes+core.EntryOverhead), false); f != nil {
			b = &session.Bound{Refusal: *f}
		} else if k.awaitsSize(&c) {
			return nil, busy()
		} else {
			b = k.diskBound(&c)
		}
	case f.Code == engine.CodeBusy || isDeferred || !k.tries(&c, len(f.Message)):
		return nil, f
	default:
		b = &session.Bound{Refusal: *f}
	}
	if b = tighter(b, k.memory.view.Load().burstBound(&c)); b != nil && k.view.Load() != nil {
		k.countLog(&c, int64(len(b.Append(nil, core.EntryCommand))))
	}
	return b, nil
}

// deferredBound returns a bound that leaves timers and answers all the room that there is, or nil
// if that is plenty.
func (k *Keeper) deferredBound(c *Command) *session.Bound {
	m := c.Machine.Growing
	tooMuch, f := leastRefused(func(n int64) *core.Failure { return k.lacks(c, n, true) })
	if f == nil {
		return nil
	}
	size, ok := k.bounding.sizes[c.Group]
	if !ok { // the rooms show later growth only in the next round
		size, _ = m.Size()
		size += m.EventBytes()
		k.bounding.sizes[c.Group] = size
	}
	if tooMuch == 0 {
		return &session.Bound{Refusal: *f}
	}
	return &session.Bound{Bytes: size + tooMuch - 1, Refusal: *f}
}

// diskBound returns a bound that keeps a short call which stores much out of the room for a
// snapshot, or nil if the disks have plenty. The growth that the log shows is left to Admit.
func (k *Keeper) diskBound(c *Command) *session.Bound {
	v, g := k.groupOf(c)
	if g == nil || g.machine.Growing == nil {
		return nil
	}
	if !g.hasBurst {
		g.hasBurst = true
		margin := v.margin(g)
		room, f := leastRefused(func(n int64) *core.Failure { return k.lacksDisk(c, n-margin, true) })
		if f != nil {
			room = min(room, v.share(g, room, margin, k.refusedGrowth(c.Group)))
			g.burst = &session.Bound{Bytes: g.state - g.kept + room, Refusal: *f}
		}
	}
	if g.burst == nil {
		return nil
	}
	b := *g.burst
	b.Bytes += 2 * g.admitted.recent(v.round) // the state counts more for a row than its entry has
	return &b
}

// share returns the part of its room that a machine gets in one round, while others may fill the
// same disks. Growth takes space twice, in the old snapshot and in the new one, but only one
// machine needs the second space at a time. So each of n machines gets 2/(n+1) of the room, and
// what the others have not saved yet takes half its size from it. If more than n ask, the later
// ones get their part in the next round. A call that was refused gets more, if that much is left.
func (v *view) share(g *group, room, margin, refused int64) int64 {
	sharers := int64(min(len(v.groups), max(v.changing, v.askedBefore, maxSharers)))
	others := v.unsaved - g.unsaved
	left := room - others/2
	bytes := max(left*2/(sharers+1), min(refused, left-v.given/2))
	if v.asked.Add(1) > sharers {
		bytes = 0
	}
	v.given += max(min(bytes, refused), 0)
	// The margin, unless both have grown. Snapshots must still fit if all take theirs.
	least := (margin - min(g.unsaved, others)) / int64(max(v.askedBefore/2, 1))
	return max(bytes, least, margin/8)
}

// margin returns the growth by which a call may exceed the size at which Admit refuses, so that
// the refusals which follow, and the status, can give the figures. A snapshot still fits then.
func (v *view) margin(g *group) int64 {
	bytes := int64(maxHeadroom / 4)
	for r := range v.roomsOf(g) {
		bytes = min(bytes, r.reserve/8)
	}
	return bytes
}

// awaitsSize reports whether a growing call has to wait for a snapshot, which will show whether the
// growth since the last one has used up the room. It does not wait for one that does not come.
func (k *Keeper) awaitsSize(c *Command) bool {
	v, g := k.groupOf(c)
	if g == nil {
		return false
	}
	if g.unsaved == 0 || k.lacksDisk(c, 0, true) == nil {
		g.isUnsure = false
		return false
	}
	if !g.isUnsure {
		g.isUnsure, g.unsureAt = true, v.round
	}
	return v.round-g.unsureAt < holdRounds+int(g.size/pauseBytes) && c.effect() == grows
}

// leastRefused returns the least growth that lacks refuses, and that refusal. The refusal is nil if
// maxHeadroom fits.
func leastRefused(lacks func(n int64) *core.Failure) (int64, *core.Failure) {
	f := lacks(maxHeadroom)
	if f == nil {
		return 0, nil
	}
	least := sort.Search(maxHeadroom, func(n int) bool {
		lack := lacks(int64(n))
		f = cmp.Or(lack, f)
		return lack != nil
	})
	return int64(least), f
}

// tries reports whether a call that Admit has refused gets a trial, with a refusal of this length.
// Calls of the same length mostly do the same, so a flood uses up only its own trials.
func (k *Keeper) tries(c *Command, refusalBytes int) bool {
	b, key := &k.bounding, trialKey{c.Group, len(c.Data)}
	if key.length > maxExactBytes {
		key.length &^= 1<<(bits.Len(uint(key.length))-3) - 1
	}
	n, now := int64(c.Bytes+core.EntryOverhead), float64(b.round)
	paid, unit := max(b.trials[key], now), k.trialUnit(c, n)
	if unit == 0 || paid >= now+trialRounds {
		return false
	}
	b.trials[key] = paid + min(float64((n+int64(refusalBytes))*trialShare)/float64(unit), trialRounds)
	k.countLog(c, n)
	return true
}

// groupOf returns the view of the disks with the group of a command. The group is nil if all disks
// have plenty of room.
func (k *Keeper) groupOf(c *Command) (*view, *group) {
	v := k.view.Load()
	if v == nil {
		return nil, nil
	}
	return v, v.groups[c.Group]
}

// lacks returns a refusal if the machine of a command cannot grow by n bytes, and waiting will not
// change that. The text is brief, because it takes room in the log even if the command deletes.
func (k *Keeper) lacks(c *Command, n int64, isDeferred bool) *core.Failure {
	if f := k.memory.view.Load().lacks(c, n); f != nil {
		return f
	}
	return k.lacksDisk(c, n, isDeferred)
}

// lacksDisk is the part of lacks that concerns the disks.
func (k *Keeper) lacksDisk(c *Command, n int64, isDeferred bool) *core.Failure {
	v, g := k.groupOf(c)
	if g == nil || v.bars(g) { // the next leader has room
		return nil
	}
	if isDeferred { // the log does not show their growth
		n += g.unsaved
	}
	size, refused := g.sizeAt(v.round)
	r := v.lacking(g, demand{grows, size + n, n})
	atBest := demand{grows, g.least + n, n - max(g.used-g.least, 0)} // a snapshot frees the log
	if r == nil || refused == 0 && v.lacking(g, atBest) == nil {
		return nil
	}
	return &core.Failure{Code: core.CodeDiskFull, Message: fmt.Sprintf(
		"machine %s cannot grow: the disk of node %d lacks room; see raft-client cluster why",
		cmp.Or(c.Name, core.DefaultMachine), r.node)}
}

// noteWaiting makes the status show that timers or answers wait for room for n bytes.
func (k *Keeper) noteWaiting(c *Command, n int64) {
	if v := k.memory.view.Load(); v.lacks(c, n) != nil {
		t := v.groups[c.Group]
		t.refusal.Store(&memoryRefusal{v.round, inMemory(n), t.size})
	} else if v, g := k.groupOf(c); g != nil {
		g.refused.Store(n + g.unsaved)
		g.refusedAt.Store(int64(v.round))
	}
}

// trialUnit returns the unit of the smallest disk that is short of room, or zero if the log has no
// room for a trial of n bytes. Trials leave the last room to calls that are known to delete.
func (k *Keeper) trialUnit(c *Command, n int64) int64 {
	v, g := k.groupOf(c)
	if g == nil {
		return maxUnit
	}
	d, unit := demand{shrinks, g.size, g.admitted.recent(v.round) + n}, int64(maxUnit)
	if n > maxSmallBytes {
		d.effect = keeps
	}
	if v.lacking(g, d) != nil {
		return 0
	}
	for r := range v.roomsOf(g) {
		if r.isShort {
			unit = min(unit, r.unit())
		}
	}
	return unit
}

// countLog counts bytes of the log that Admit has not.
func (k *Keeper) countLog(c *Command, n int64) {
	if _, g := k.groupOf(c); g != nil {
		g.admitted.now, k.admitted.now = g.admitted.now+n, k.admitted.now+n
	}
}
