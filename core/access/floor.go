package access

import "github.com/tidelock-raft/tidelock/core"

// Floor is what a group of the directory knows of the policy, which is in core.DefaultGroup. The
// group refuses what was allowed by a policy before Index. Its JSON form is part of the formats of
// the log and of snapshots.
type Floor struct {
	History core.HistoryID `json:"history"` // of the cluster, to which Index belongs
	Index   core.Index     `json:"index"`   // of the last change that took a right away
	Enabled bool           `json:"enabled"` // access control is on
}

// Covers reports whether a group with this floor needs no entry for another. Indexes of different
// histories cannot be compared.
func (f Floor) Covers(o Floor) bool { return f.History == o.History && f.Index >= o.Index }

// WithFloor returns the state after an entry with the content of a stamp OfFloor.
func (s *State) WithFloor(e *core.Entry) (*State, *core.Failure) {
	var f Floor
	if decode(e.Data, &f) != nil || f.History == 0 {
		return s, refusal(CodeInvalid, "the entry has no valid floor")
	}
	if s.Policy.Floor.Covers(f) {
		return s, nil
	}
	policy := &Policy{Enabled: f.Enabled, Index: e.Index, Floor: f, began: s.Policy.began}
	if f.Enabled && !s.Policy.Enabled {
		policy.began = e.Index
	}
	return &State{Policy: policy, Trail: s.Trail, digest: s.digest}, nil
}

// Revokes reports whether a change, the content of a stamp OfChange, raises the floor: it has turned
// access control on or off, or may have taken a right away. next is the policy after it.
func (p *Policy) Revokes(next *Policy, content []byte) bool {
	var c Change
	_ = decode(content, &c) // Apply has accepted it
	return next.Enabled != p.Enabled || p.Enabled &&
		(c.Op == RemoveUser || c.Op == SetPassword || c.Op == RevokeRole || c.Op == RevokeToken)
}
