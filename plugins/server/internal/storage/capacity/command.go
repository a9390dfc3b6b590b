package capacity

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

// maxUnknownBytes bounds the commands that may be deletions, of a machine that does not tell its
// deletions.
const maxUnknownBytes = 256

// Command is a request that would become an entry.
type Command struct {
	Group   core.GroupID
	Name    string // of the machine; empty: core.DefaultMachine
	Machine *session.Contract
	Data    []byte // for the machine; empty: it opens or closes a session
	Bytes   int    // of the whole request
	IsFire  bool   // Data is scripting.Fire, which also takes a step of a conversion or a build
}

func (c *Command) machineName() string { return cmp.Or(c.Name, core.DefaultMachine) }

// entryBytes returns what the command adds to the log.
func (c *Command) entryBytes() int64 { return int64(c.Bytes + core.EntryOverhead) }

// currentSize returns the size of the machine with its events. The machine must be Counted.
func (c *Command) currentSize() int64 {
	size, _ := c.Machine.Counted.Size()
	return size + c.Machine.Counted.EventBytes()
}

// effect is the expected effect of a command on the size of a machine.
type effect int

const (
	trims   effect = -2 // shrinks, and is small
	shrinks effect = -1
	keeps   effect = 0
	grows   effect = 1
)

// effectOnDisk is expectedEffect, but tells small deletions from others.
func (c *Command) effectOnDisk() effect {
	e := c.expectedEffect(c.Machine.Growing != nil)
	if e == shrinks && c.Bytes <= maxSmallBytes/2 { // the message to a follower is longer
		return trims
	}
	return e
}

// expectedEffect asks the machine, or else judges by the length of the command.
func (c *Command) expectedEffect(asksMachine bool) effect {
	switch {
	case len(c.Data) == 0:
		return shrinks // a client needs a session to delete
	case asksMachine:
		return effect(c.Machine.Forecaster.ExpectedGrowth(c.Data))
	case len(c.Data) <= maxUnknownBytes:
		return keeps
	}
	return grows
}

// meter counts the bytes of this round and the one before, which reports may not show yet.
type meter struct {
	round       int
	now, before int64
}

func (m *meter) recent(round int) int64 {
	if round != m.round {
		m.before = m.now
		if round != m.round+1 {
			m.before = 0
		}
		m.round, m.now = round, 0
	}
	return m.now + m.before
}

func (m *meter) add(round int, bytes int64) {
	m.recent(round)
	m.now += bytes
}

// tally counts what the recent commands of a machine add to the log, or to the memory.
type tally struct {
	meter       // all that were admitted
	tried meter // those that had no room for growth
}

// try counts a command that has no room for growth, and reports whether the command is admitted.
// It may grow the state after all. By the time that most bytes of such commands have run, that is
// known.
func (t *tally) try(round int, bytes, most int64) bool {
	if !t.mayTry(round, bytes, most) {
		return false
	}
	t.tried.add(round, bytes)
	return true
}

func (t *tally) mayTry(round int, bytes, most int64) bool {
	tried := t.tried.recent(round)
	return tried == 0 || tried+bytes <= most
}

// wait measures how long commands have been told to try again.
type wait struct {
	hasBegun bool
	since    int
}

// rounds begins the wait unless it has begun, and returns its length.
func (w *wait) rounds(round int) int {
	if !w.hasBegun {
		*w = wait{true, round}
	}
	return round - w.since
}

func (w *wait) end() { w.hasBegun = false }
