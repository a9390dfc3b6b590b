// Package effects stores the events that commands emit and the timers that they set.
//
// Both are replicated. They outlive the script that made them, so they have a state.Space of their
// own, with rollbacks, views, a digest and snapshots:
//
//	@events   string key: index of the entry, number within it   ─> [topic, value]
//	          integer key 0: index of the newest event that was dropped to make room
//	@timers   string key: due time, index of the entry, number   ─> [command, arguments…]
//	                                                               or see chargedMark
//
// Once it holds timers, the space has three more collections:
//
//	@held       the key of a timer         ─> see Timer.encode
//	@retries    time, the key of a timer   ─> true
//	            integer key 0              ─> [index, time, next key]; see round
//	@schedules  the name of a command      ─> see scheduled.encode
//
// Once it tracks the runs of schedules, it also has:
//
//	@skipped    a key like that of a timer ─> see Skip.encode
//
// Events are written with state.Space.Append, so only pages show them.
//
// The package does not know Lua. Package scripting carries out the commands of timers.
package effects

import (
	"encoding/binary"
	"math"
	"math/bits"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// The limits of events and timers. They decide which commands fail, so all nodes have the same.
const (
	MaxEffects   = 1000      // events, timers set and timers cancelled by one command
	MaxTopic     = 256       // bytes of a topic
	MaxEvent     = 64 << 10  // bytes of topic and value of one event
	MaxEmitted   = 1 << 20   // bytes of all events of one command
	MaxKept      = 4096      // events in the history
	MaxKeptSize  = 4 << 20   // bytes of the history
	MaxTimers    = 1_000_000 // timers that are pending or held
	MaxTimerCall = 64 << 10  // bytes of a timer's command and arguments
)

// limits are the limits of events that depend on the version of the language.
type limits struct {
	effects, event, emitted, keptSize int // as MaxEffects, MaxEvent, MaxEmitted and MaxKeptSize
	// kept is the number of events in the history. At most MaxKept of them may have weight; see
	// weightOf.
	kept int
}

// The limits from version 7 of the language on.
const (
	maxLargeEffects  = 250_000
	maxLargeEvent    = 1<<20 + 1<<10
	maxLargeEmitted  = 8 << 20
	maxLargeKeptSize = 32 << 20
	maxLargeKept     = 64 << 10
)

// MarkBits is the number of bits that a result of Mark needs.
const MarkBits = 18

// Never is the time of a timer that does not exist.
const Never = math.MaxInt64

// Store has the history of events, and the timers. One goroutine uses it; only NextTimer may be
// called from others.
type Store struct {
	space *state.Space
	live  *state.View
	most  limits
	room  int // what the size limit of the machine leaves for the history, in bytes; zero: no limit

	holds       bool // the space has holdingNames
	heldChanges uint64
	skipped     []Skipped // see TakeSkipped

	hasShares bool
	timersOf  map[string]int // the timers that are charged to each user
	charges   []charge

	hasAccounts bool
	payer       payer // of the current command

	// Derived from the space, or about the current entry.
	index   core.Index // the index of the current entry
	events  int        // committed by earlier commands of the entry
	ids     uint32     // made by NewID for the entry
	timers  uint32     // set by the entry, including those rolled back
	made    []made     // the events since Commit, in order
	pending []byte     // their values
	held    made       // the number of effects and the bytes of made, at the last Hold
	changed bool       // a timer was set or cancelled

	kept, keptSize int // events in the history, and their bytes
	weight         int // total weight of the kept events
	emitted        int // bytes since the last TakeEmitted
	page           []state.Pair
	key            []byte

	first   int64         // when the first pending timer is due, in milliseconds; or Never
	due     atomic.Int64  // the same, with the retries of held timers
	onEvent func([]Event) // may be nil
	batch   []Event       // for the next call of onEvent
}

// made is an event that is not committed.
type made struct {
	mark   int // the number of effects before it
	size   int // bytes of the events up to it
	weight int // total weight of the events up to it
}

// The collections of the space.
const (
	eventsAt = iota
	timersAt
	heldAt
	retriesAt
	schedulesAt
	skippedAt
)

// The names of the collections, at first, after BeginHolding, and after TrackRuns.
var (
	names        = []string{"@events", "@timers"}
	holdingNames = []string{"@events", "@timers", "@held", "@retries", "@schedules"}

	trackingNames = []string{"@events", "@timers", "@held", "@retries", "@schedules", "@skipped"}
)

// pageSize is the number of pairs that are read at a time.
const pageSize = 64

// firstString is the lowest string key.
const firstString = "\x02"

// New returns a Store without events and timers.
func New() *Store {
	s := &Store{}
	s.Replace(state.New(names))
	s.UseLargeLimits(false)
	return s
}

// UseLargeLimits selects the limits of version 7 of the language, or the earlier ones. It is called
// between commands, and before Replace.
func (s *Store) UseLargeLimits(large bool) {
	s.Trim() // by the old limits, as on a replica whose batch of entries has ended here
	s.most = limits{MaxEffects, MaxEvent, MaxEmitted, MaxKeptSize, MaxKept}
	if large {
		s.most = limits{maxLargeEffects, maxLargeEvent, maxLargeEmitted, maxLargeKeptSize, maxLargeKept}
	}
}

// Replace replaces all events and timers by those that Read has returned.
func (s *Store) Replace(space *state.Space) {
	s.space, s.live = space, space.Live()
	s.holds, s.heldChanges = HoldsIn(s.live), s.heldChanges+1
	s.kept, s.keptSize, s.weight = 0, 0, 0
	for lo := firstString; ; lo = s.page[len(s.page)-1].Key + "\x00" {
		if s.page = s.live.Page(s.page[:0], eventsAt, lo, "", pageSize); len(s.page) == 0 {
			break
		}
		for _, p := range s.page {
			s.count(p, 1)
		}
	}
	s.recountTimers()
	s.findFirstTimer()
}

// count adds an event to the counts of the history if sign is 1, and subtracts it if sign is -1.
func (s *Store) count(p state.Pair, sign int) {
	s.kept += sign
	s.keptSize += sign * len(p.Val)
	s.weight += sign * weightOf(numberOf(p.Key), raw(p.Val))
}

// Space returns the space, for reading.
func (s *Store) Space() *state.Space { return s.space }

// Live returns the current events and timers.
func (s *Store) Live() *state.View { return s.live }

// View returns a view for queries, or nil if there are no events and timers.
func (s *Store) View() *state.View {
	if s.isEmpty() {
		return nil
	}
	return s.space.View()
}

// Digest returns the digest of events and timers, or zero if there are none and none would be held.
func (s *Store) Digest() uint64 {
	if s.isEmpty() && !s.holds {
		return 0
	}
	return bits.RotateLeft64(s.space.Digest(), 32)
}

func (s *Store) isEmpty() bool {
	return s.live.Len(eventsAt)+s.live.Len(timersAt)+s.HeldCount() == 0 &&
		(!tracksRuns(s.live) || s.live.Len(skippedAt) == 0)
}

// Begin is called before each entry.
func (s *Store) Begin(index core.Index) {
	s.index, s.events, s.timers, s.ids = index, 0, 0, 0
}

// NewID returns 12 bytes that identify something which the current entry makes.
func (s *Store) NewID() []byte {
	s.ids++
	id := binary.BigEndian.AppendUint64(nil, uint64(s.index))
	return binary.BigEndian.AppendUint32(id, s.ids)
}

// Mark returns the position in the journal of the current command; see MarkBits.
func (s *Store) Mark() int {
	if s == nil {
		return 0
	}
	return s.uncommitted() - s.held.mark
}

// uncommitted returns the number of effects since Commit. Timers are in the journal of the space;
// events enter it only with Commit.
func (s *Store) uncommitted() int { return s.space.Mark() + len(s.made) }

// Rollback undoes the changes since Mark returned mark.
func (s *Store) Rollback(mark int) {
	if s == nil {
		return
	}
	mark += s.held.mark
	for len(s.made) > 0 && s.made[len(s.made)-1].mark >= mark {
		s.made = s.made[:len(s.made)-1]
	}
	s.pending = s.pending[:s.lastMade().size]
	s.undoCharges(mark - len(s.made))
	s.space.Rollback(mark - len(s.made))
}

// Hold ends a command of a transaction, whose effects wait for Commit or Abort.
func (s *Store) Hold() { s.held = made{mark: s.uncommitted(), size: s.lastMade().size} }

// Abort undoes all changes since Commit.
func (s *Store) Abort() {
	s.held = made{}
	s.Rollback(0)
}

// Commit commits the effects of a command, or of a transaction. The history may exceed its limits
// until Trim.
func (s *Store) Commit() {
	if s.uncommitted() == 0 {
		return
	}
	last := s.lastMade()
	s.kept, s.keptSize = s.kept+len(s.made), s.keptSize+last.size
	s.weight, s.held, s.emitted = s.weight+last.weight, made{}, s.emitted+last.size
	s.space.Commit()
	s.charges = s.charges[:0]
	s.appendMade()
	if s.excess() > pageSize || s.keptSize > s.maxKeptSize() {
		s.Trim()
	}
	if s.changed {
		s.findFirstTimer()
	}
}

// appendMade moves the events that are not committed to the history.
func (s *Store) appendMade() {
	from := 0
	for _, e := range s.made {
		key, val := s.eventKey(s.events), s.pending[from:e.size]
		s.space.Append(eventsAt, key, val)
		if s.onEvent != nil {
			s.batch = append(s.batch, eventOf(state.Pair{Key: string(key), Val: string(val)}))
		}
		s.events, from = s.events+1, e.size
	}
	if s.made, s.pending = s.made[:0], s.pending[:0]; cap(s.pending) > maxIdlePending {
		s.pending = nil
	}
}

// maxIdlePending is the maximum capacity that pending keeps for the next command, in bytes.
const maxIdlePending = 64 << 10

// lastMade returns the newest event that is not committed, or the zero value.
func (s *Store) lastMade() made {
	if len(s.made) == 0 {
		return made{}
	}
	return s.made[len(s.made)-1]
}

// excess returns how many events at least have to be dropped because of their number.
func (s *Store) excess() int { return max(s.kept-s.most.kept, s.weight-MaxKept) }

// Trim drops the oldest events until the history is within its limits. It must be called between
// commands, before the history is read. The result does not depend on how often it was called.
func (s *Store) Trim() {
	if !s.isOverfull() {
		return
	}
	var lost core.Index
	kept := s.kept
	s.space.Shift(eventsAt, firstString, func(p state.Pair) bool {
		if !s.isOverfull() {
			return false
		}
		s.count(p, -1)
		lost = indexOf(p.Key)
		return true
	})
	if s.kept == kept {
		return // two entries had the same index, which no log has
	}
	s.key = value.AppendNumber(s.key[:0], float64(lost))
	s.space.Set(eventsAt, lostKey(), s.key)
	s.space.Commit()
}

func (s *Store) isOverfull() bool { return s.excess() > 0 || s.keptSize > s.maxKeptSize() }
