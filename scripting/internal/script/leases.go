package script

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// In a map with the option leases, a row expires only if one leader has led for its whole period.
// The companion LeaseTerms has the array [period, term] for each row with a time of expiry: the
// milliseconds for which that time was set, and the term in which it was. A row that comes due in
// another term gets its period again, from then on.
//
// So a change of the leader costs nothing for leases that are renewed in time, and a lease that is
// not renewed ends within two periods of the election.
//
// A row from an earlier era does not get its period again; see core.Term.Era. It may have
// expired in entries that a restore or a recovery has lost, and its holder must not get it back.

// SetExpiry sets the time at which a row expires, in milliseconds, within an entry. With zero, the
// row does not expire. The map must have ExpiryTimes.
func (s *Script) SetExpiry(space *state.Space, e *core.Entry, number int, key []byte, ms int64) {
	times, _ := s.Companion(number, ExpiryTimes)
	terms, isLease := s.Companion(number, LeaseTerms)
	if ms == 0 {
		space.Set(times, key, nil)
		if isLease {
			space.Set(terms, key, nil)
		}
		return
	}
	s.Buf = value.AppendNumber(s.Buf[:0], float64(ms))
	space.Set(times, key, s.Buf)
	if isLease {
		s.Buf = value.AppendNumber(value.AppendArray(s.Buf[:0], 2), float64(max(1, ms-e.Time/1e6)))
		s.Buf = value.AppendNumber(s.Buf, float64(e.Term))
		space.Set(terms, key, s.Buf)
	}
}

// ExtendLease gives a row that is due its period again, if that began in an earlier term of the
// era of e. It reports whether it has done so.
func (s *Script) ExtendLease(space *state.Space, e *core.Entry, number int, key []byte) bool {
	terms, isLease := s.Companion(number, LeaseTerms)
	if !isLease {
		return false
	}
	val, ok := space.Live().Get(terms, key)
	if !ok {
		return false // its time was set before the map had the option
	}
	r := value.NewReader(Raw(val))
	_, _ = r.Next() // what is stored has been checked
	period, _ := r.Number()
	term, _ := r.Number()
	if began := core.Term(term); began == e.Term || began.Era() != e.Term.Era() {
		return false
	}
	s.SetExpiry(space, e, number, key, min(e.Time/1e6+int64(period), 1<<53))
	return true
}
