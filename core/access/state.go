package access

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/internal/strictjson"
)

// Limits of the audit trail. All replicas must use the same values.
const (
	MaxRecords = 10_000 // the oldest is dropped for a new one
	MaxNote    = 1024   // bytes of Record.Action; the rest is cut off

	maxEvals         = MaxRecords / 10 // see MakeRoom
	maxProvisionings = MaxRecords / 5  // likewise
)

// MaxPartBytes bounds each part of an encoded State.
const MaxPartBytes = 1 << 20

// Record is an item of the audit trail. Its JSON form is stable.
type Record struct {
	Index   core.Index `json:"index"`
	Time    int64      `json:"time_ns"`
	User    string     `json:"user"` // empty: access control was off
	Action  string     `json:"action"`
	Failure string     `json:"failure,omitempty"` // the code, if the entry was refused
}

// State is the replicated state of access control. It is never modified.
type State struct {
	Policy *Policy
	Trail  []Record // ascending by index
	digest uint64   // the XOR of the digests of the records
}

// NewState returns the state of a group that has never had a user.
func NewState() *State { return &State{Policy: new(Policy)} }

// IsUsed reports whether the state differs from NewState.
func (s *State) IsUsed() bool { return s.Policy.Index > 0 || len(s.Trail) > 0 }

// With returns the state with a policy and one more record. It may be called once for each state,
// because the two share the memory of the trail.
func (s *State) With(p *Policy, r Record) *State {
	for _, text := range []*string{&r.User, &r.Action, &r.Failure} { // JSON needs valid UTF-8
		*text = strings.Clone(strings.ToValidUTF8((*text)[:min(len(*text), MaxNote)], "?"))
	}
	next := &State{Policy: p, Trail: append(s.Trail, r), digest: s.digest ^ strictjson.Digest(r)}
	if len(next.Trail) > MaxRecords {
		next.digest ^= strictjson.Digest(next.Trail[0])
		next.Trail = next.Trail[1:]
	}
	return next
}

// MakeRoom returns the state to which r is to be added, from core.LevelEvalRecords on. If r is an
// evaluation and the trail has 1,000 of them, it lacks the oldest one of the user who has the most.
// So a reader pushes out neither the other records nor the few evaluations of other users. The same
// holds for 2,000 records of machines that are created like a template, or dropped.
func (s *State) MakeRoom(r Record) *State {
	switch {
	case r.isEval():
		return s.withRoomFor(Record.isEval, maxEvals)
	case r.isProvisioning():
		return s.withRoomFor(Record.isProvisioning, maxProvisionings)
	}
	return s
}

// withRoomFor is MakeRoom for one kind of record, of which the trail keeps a limited number.
func (s *State) withRoomFor(isOfKind func(Record) bool, limit int) *State {
	counts, all, most := map[string]int{}, 0, 0
	for _, old := range s.Trail {
		if isOfKind(old) {
			counts[old.User]++
			all, most = all+1, max(most, counts[old.User])
		}
	}
	if all < limit {
		return s
	}
	i := slices.IndexFunc(s.Trail, func(r Record) bool {
		return isOfKind(r) && counts[r.User] == most
	})
	trail := append(make([]Record, 0, len(s.Trail)), s.Trail[:i]...)
	return &State{s.Policy, append(trail, s.Trail[i+1:]...), s.digest ^ strictjson.Digest(s.Trail[i])}
}

// Digest returns a digest of the state, which is zero unless it is used.
func (s *State) Digest() uint64 {
	head := uint64(s.Policy.Index) << 1
	if s.Policy.Enabled {
		head++
	}
	began := uint64(s.Policy.began) * 0xd6e8feb86659fd93
	if s.Policy.Floor.History != 0 {
		began ^= strictjson.Digest(s.Policy.Floor)
	}
	return head*0x9e3779b97f4a7c15 ^ began ^ s.Policy.digest ^ s.digest
}

// head is the first part of an encoded State.
type head struct {
	Enabled bool       `json:"enabled"`
	Index   core.Index `json:"index"`
	Users   uint       `json:"users"`
	Records uint       `json:"records"`
	Began   core.Index `json:"began,omitempty"`
	Floor   Floor      `json:"floor,omitzero"`
}

// Parts encodes the state as JSON documents: {"enabled","index","users","records","began",
// "floor"}, then that many User documents, sorted by name, and that many Record documents. "began"
// and "floor" are left out if they are zero.
func (s *State) Parts() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		p := s.Policy
		first := head{p.Enabled, p.Index, uint(p.count), uint(len(s.Trail)), p.began, p.Floor}
		more := yield(Encode(first))
		for _, u := range p.Users() {
			more = more && yield(Encode(u))
		}
		for _, r := range s.Trail {
			more = more && yield(Encode(r))
		}
	}
}

// ReadState decodes the output of Parts. It calls next for each part.
func ReadState(next func() []byte) (*State, error) {
	var h head
	if err := decode(next(), &h); err != nil {
		return nil, fmt.Errorf("access control: %w", err)
	}
	if h.Users > MaxUsers || h.Records > MaxRecords {
		return nil, fmt.Errorf("%d users and %d audit records, at most %d and %d", h.Users, h.Records,
			MaxUsers, MaxRecords)
	}
	p, last := &Policy{Enabled: h.Enabled, Index: h.Index, began: h.Began, Floor: h.Floor}, ""
	for i := range h.Users {
		u := new(User)
		err := decode(next(), u)
		if err == nil {
			err = u.check()
		}
		if err != nil {
			return nil, fmt.Errorf("user %d: %w", i+1, err)
		}
		if !IsName(u.Name) || u.Name <= last {
			return nil, fmt.Errorf("user %.80q has an invalid name or is out of order", u.Name)
		}
		p.set(u.Name, u)
		last = u.Name
	}
	s := &State{Policy: p}
	for i := range h.Records {
		var r Record
		if err := decode(next(), &r); err != nil {
			return nil, fmt.Errorf("audit record %d: %w", i+1, err)
		}
		s = s.With(p, r)
	}
	return s, nil
}

// Encode returns the JSON of a value of this package.
func Encode(v any) []byte { return strictjson.Encode(v) }
