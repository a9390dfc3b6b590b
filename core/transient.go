package core

import "slices"

// transientFlag is added to the encoded role of a member that is Transient.
const transientFlag = 64

// WithoutTransients returns m with no member that is Transient.
func (m Membership) WithoutTransients() Membership {
	m.Members = slices.Clone(m.Members)
	for i := range m.Members {
		m.Members[i].Transient = false
	}
	return m
}

// transients returns the members that are Transient, ascending.
func (m Membership) transients() (ids []NodeID) {
	for _, member := range m.Members {
		if member.Transient {
			ids = append(ids, member.ID)
		}
	}
	return ids
}
