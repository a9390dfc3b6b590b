package capacitysim

import (
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// script is that of every machine. fill is a short command that stores much.
const script = `
local rows = state.map("rows")
return { name = "rows", version = 1, commands = {
  put = function(key, text) rows:set(key, text) end,
  fill = function(key, count, length)
    for i = 0, count - 1 do rows:set(key + i, string.rep("x", length)) end
  end,
  delete = function(key) rows:delete(key) end,
  trim = function(count)
    for _ = 1, count do
      local key = rows:first()
      if key then rows:delete(key) end
    end
  end,
} }`

const (
	// mostGrowth bounds the bytes that one command stores.
	mostGrowth = 160 * kib
	// retryEvery is the time between two attempts of a client that insists.
	retryEvery = 200 * millisecond
	// retryDrift shortens that time while a write is overdue. retryEvery is also the length of a
	// leader's round, so each attempt could otherwise come after others have used the round's share.
	retryDrift = 30 * millisecond
)

// phase is what the clients do for a while.
type phase string

// The phases.
const (
	filling  phase = "fill"
	hoarding phase = "hoard"
	churning phase = "churn"
	emptying phase = "empty"
	resting  phase = "rest" // but for the clients that insist
	ending   phase = "end"
)

// mixes has the number of commands of each kind among 20.
var mixes = map[phase]struct{ writes, overwrites, deletions int }{
	filling: {16, 3, 1}, hoarding: {20, 0, 0}, churning: {6, 8, 6}, emptying: {1, 1, 18},
}

// machine is a group, as clients and checkers see it.
type machine struct {
	w     *world
	group core.GroupID
	keys  int64 // the number of keys that were given out

	// Of the most advanced replica, at the last look.
	leader     *host // nil: none
	applied    core.Index
	size, held int64

	isOverdue bool // checkGrowth has used half of its patience
}

func (w *world) machine(g core.GroupID) *machine { return w.machines[g-core.DefaultGroup] }

// enter begins a phase, and lets its time pass.
func (w *world) enter(p phase, span core.Instant) {
	w.Logf("clients %s", p)
	w.phase = p
	w.Pass(span)
}

// serve starts the clients. Most send bursts of commands, and ignore the replies. Each machine
// also has two that insist, one on a write and one on a deletion.
func (w *world) serve() {
	burst, favourite := draw(w, 1, 1, 4, 16), draw(w, w.machines...)
	pause := core.Instant(w.longestRow/kib+8) * w.Span(millisecond/3, millisecond)
	w.Repeat(core.Instant(burst)*pause, func() bool {
		if w.phase == emptying && w.Chance(0.05) { // so that another machine takes the room
			favourite = draw(w, w.machines...)
		}
		m := draw(w, favourite, draw(w, w.machines...))
		for range burst {
			m.act()
		}
		return w.phase != ending
	})
	for _, m := range w.machines {
		m.checkGrowth()
		m.checkDeletion()
	}
}

// act sends a command of the present phase.
func (m *machine) act() {
	w, p := m.w, mixes[m.w.phase]
	var command []byte
	switch n := w.Rand.IntN(20); {
	case n < p.writes:
		command = m.write()
	case n < p.writes+p.overwrites:
		command = m.call("put", m.recentKey(), strings.Repeat("y", int(w.rowLength())))
	case n < p.writes+p.overwrites+p.deletions:
		command = draw(w, m.call("delete", m.recentKey()), m.call("trim", 1+w.Rand.IntN(8)))
	default:
		return
	}
	m.send(command, func(bool) {})
}

// write returns a command that adds rows.
func (m *machine) write() []byte {
	key, length := m.keys, m.w.rowLength()
	if m.w.Chance(0.85) {
		m.keys++
		return m.call("put", key, strings.Repeat("x", int(length)))
	}
	count := 1 + m.w.Rand.Int64N(min(mostGrowth/length, 16))
	m.keys += count
	return m.call("fill", key, count, length)
}

// rowLength draws a short length or a long one. A machine keeps a block for each class of lengths,
// and blocks are not scaled down.
func (w *world) rowLength() int64 {
	if w.Chance(0.3) {
		return 300
	}
	return w.longestRow - w.Rand.Int64N(w.longestRow/64)
}

func (m *machine) recentKey() int64 { return m.keys - m.w.Rand.Int64N(100) }

func (m *machine) call(name string, args ...any) []byte {
	command, err := scripting.EncodeCall(name, args...)
	m.w.Must(err)
	return command
}

// send sends a command to the leader. done is not called if there is none, or if it ends first.
func (m *machine) send(command []byte, done func(isAccepted bool)) {
	if m.leader == nil || m.leader.process == nil {
		return
	}
	w := m.w
	r := core.Request{Group: m.group, Kind: core.RequestCommand, Data: command, Local: true}
	m.leader.process.Submit(r, func(reply core.Reply) {
		switch f := reply.Result.Failure; {
		case reply.Err != nil:
			w.countIf(delayed, reply.Err == core.ErrBusy)
		case f == nil:
			w.count(accepted)
		case f.Code == core.CodeMemoryFull:
			w.count(refusedByMemory)
		case f.Code == core.CodeDiskFull:
			w.count(refusedByDisk)
		default:
			w.Must(f)
		}
		done(reply.Err == nil && reply.Result.Failure == nil)
	})
}

// insist repeats a command until it is accepted, and then calls done. Before each further attempt,
// it asks goOn, with the time of the first.
func (m *machine) insist(command []byte, goOn func(since core.Instant) bool, done func()) {
	since, isAccepted := m.w.Now(), false
	var attempt func()
	attempt = func() {
		m.send(command, func(ok bool) { isAccepted = isAccepted || ok })
		pause := retryEvery
		if m.isOverdue {
			pause -= retryDrift
		}
		m.w.After(pause, func() {
			if isAccepted {
				done()
			} else if goOn(since) {
				attempt()
			}
		})
	}
	attempt()
}
