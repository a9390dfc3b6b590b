package session

import (
	"hash/crc64"
	"slices"
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// sender is the user who sent an entry. The zero value is anonymous.
type sender struct {
	user   string
	born   core.Index // see access.Stamp
	claims sentClaims
}

// maxOwner bounds the result of sender.owner, in bytes.
const maxOwner = len("18446744073709551615/") + access.MaxEndUser

// owner returns the name under which the sessions and keys of the sender are kept. It is that of
// the user, or BORN/USER in a group that cannot itself detect that a name was given to another
// user.
func (s sender) owner() string {
	if s.born == 0 || s.user == "" {
		return s.user
	}
	return strconv.FormatUint(uint64(s.born), 10) + "/" + s.user
}

// Access returns the users and the audit trail. It may be called from any goroutine.
func (m *Machine) Access() *access.State { return m.access.Load() }

// needsUser reports whether an entry without a stamp is refused.
func (m *Machine) needsUser(e *core.Entry) bool {
	if !m.Access().Policy.Enabled {
		return false
	}
	p := m.contract.Public
	return p == nil || e.Kind != core.EntryCommand || !p.IsPublic(e.Data)
}

// applyStamped applies an entry that begins with a stamp.
func (m *Machine) applyStamped(dst []core.Result, e core.Entry) ([]core.Result, error) {
	policy := m.Access().Policy
	stamp, content, ok := policy.DecodeStamp(e.Data)
	switch {
	case !ok:
		return append(dst, failure(CodeHeader, "the stamp is malformed")), nil
	case !policy.Upholds(stamp.User, stamp.Checked):
		return append(dst, core.Result{Failure: access.Outdated()}), nil
	}
	e.Data = content
	switch stamp.Content {
	case access.OfCommand:
		e.Kind = core.EntryCommand
	case access.OfChange:
		next, f := policy.Apply(content, &e)
		if f == nil {
			m.raiseFloor(policy, next, content)
			policy = next
		}
		m.record(policy, stamp, &e, f)
		return append(dst, m.resultOfChange(f)), nil
	case access.OfDirectory:
		return append(dst, m.applyDirectory(stamp, &e)), nil
	case access.OfFloor:
		return append(dst, m.applyFloor(&e)), nil
	case access.OfSizeLimit:
		if err := m.flush(dst); err != nil { // earlier commands have the earlier limit
			return dst, err
		}
		return append(dst, m.applySizeLimit(content)), nil
	case access.OfCommands:
		if err := m.flush(dst); err != nil { // earlier calls are judged by the earlier list
			return dst, err
		}
		return append(dst, m.applyCommands(e.Index, content)), nil
	case access.OfNothing:
		m.record(policy, stamp, &e, nil)
		return append(dst, core.Result{}), nil
	}
	dst, err := m.applyAs(dst, &e, sender{stamp.User, stamp.Born, m.hashClaims(stamp.Claims)})
	if n := len(m.staged); err != nil || n == 0 || m.staged[n-1].Index != e.Index {
		return dst, err // a command that is sent again is recorded once
	}
	if stamp.Claims != "" {
		m.claims = m.padded(m.claims)
		m.claims[len(m.claims)-1] = stamp.Claims
	}
	if stamp.Note == "" {
		return dst, nil
	}
	if err := m.flush(dst); err != nil {
		return dst, err
	}
	m.record(policy, stamp, &e, m.lastFailure)
	return dst, nil
}

// record sets the policy, and adds an entry to the audit trail.
func (m *Machine) record(p *access.Policy, s access.Stamp, e *core.Entry, f *core.Failure) {
	r := access.Record{Index: e.Index, Time: e.Time, User: s.User, Action: s.Note}
	if f != nil {
		r.Failure = f.Code
	}
	state := m.Access()
	if m.limitsEvals {
		state = state.MakeRoom(r)
	}
	m.access.Store(state.With(p, r).AtLevel(m.level)) // a change may name a level that was lost
}

// setUser sets the user of the command that was staged last.
func (m *Machine) setUser(user string) {
	m.users = m.padded(m.users)
	m.users[len(m.users)-1] = user
}

// padded makes users or claims as long as staged.
func (m *Machine) padded(list []string) []string {
	return slices.Grow(list, len(m.staged)-len(list))[:len(m.staged)]
}

// applyStaged returns the results of the staged commands.
func (m *Machine) applyStaged() (results []core.Result, err error) {
	if c := m.Commands(); c != nil {
		results, err = m.applyEnabled(c)
	} else {
		m.hasUnchecked = true
		results, err = m.applyRange(m.results[:0], 0, len(m.staged))
	}
	m.users = slices.Delete(m.users, 0, len(m.users))
	m.claims = slices.Delete(m.claims, 0, len(m.claims))
	return results, err
}

// applyRange passes staged[lo:hi] to the inner machine.
func (m *Machine) applyRange(dst []core.Result, lo, hi int) ([]core.Result, error) {
	if lo == hi {
		return dst, nil
	}
	m.running.set(Call{Entries: m.staged[lo:hi]})
	defer m.running.set(Call{})
	inner, isAnonymous := m.contract.UserApplier, len(m.users) == 0 && len(m.claims) == 0
	if inner == nil || isAnonymous {
		return m.inner.Apply(dst, m.staged[lo:hi])
	}
	m.users = m.padded(m.users)
	if inner := m.contract.ClaimsApplier; inner != nil && len(m.claims) > 0 {
		m.claims = m.padded(m.claims)
		return inner.ApplyWithClaims(dst, m.staged[lo:hi], m.users[lo:hi], m.claims[lo:hi])
	}
	return inner.ApplyAs(dst, m.staged[lo:hi], m.users[lo:hi])
}

// mayOwn reports whether the session or the key that an entry created can belong to a user.
func (m *Machine) mayOwn(user string, created core.Index) bool {
	return m.Access().Policy.MayOwn(user, created)
}

// claim reports whether a session has the name of a user: others could read its results, or use up
// its sequence numbers. A session without a name gets that of its first user. From
// core.LevelSessionOwners on, mayOwn restricts that to the user who opened it.
func (t *table) claim(s *session, user string) bool {
	if user != "" && s.user == "" {
		t.digest ^= s.digest()
		s.setUser(user)
		t.digest ^= s.digest()
	}
	return user == "" || user == s.user
}

func (s *session) setUser(user string) {
	s.user, s.userSum = user, crc64.Checksum([]byte(user), polynomial) // zero if it is empty
}
