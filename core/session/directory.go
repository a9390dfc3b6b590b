package session

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// Directory returns the machines of the cluster, if this is the state of core.DefaultGroup. It may
// be called from any goroutine.
func (m *Machine) Directory() *directory.Directory { return m.directory.Load() }

// applyDirectory applies a change of the directory.
func (m *Machine) applyDirectory(s access.Stamp, e *core.Entry) core.Result {
	before, policy := m.Directory(), m.Access().Policy
	next, f := before.Apply(e)
	if !before.IsEnabled() && next.IsEnabled() {
		next = next.WithFloor(policy.Index, policy.Enabled)
	}
	m.directory.Store(next)
	if s.Note != "" {
		m.record(policy, s, e, f)
	}
	return core.Result{Failure: f}
}

// raiseFloor records in the directory that the other groups have to learn of a change of access.
func (m *Machine) raiseFloor(before, next *access.Policy, change []byte) {
	if d := m.Directory(); d.IsEnabled() && before.Revokes(next, change) {
		m.directory.Store(d.WithFloor(next.Index, next.Enabled))
	}
}

// resultOfChange returns the result of a change of access.
func (m *Machine) resultOfChange(f *core.Failure) core.Result {
	if f == nil && m.Directory().IsEnabled() {
		return core.Result{Value: []byte(access.FloorFollows)}
	}
	return core.Result{Failure: f}
}

func (m *Machine) applyFloor(e *core.Entry) core.Result {
	next, f := m.Access().WithFloor(e)
	m.access.Store(next)
	return core.Result{Failure: f}
}

// directory reads the directory.
func (d *decoder) directory() *directory.Directory {
	if !d.hasDirectory {
		return new(directory.Directory)
	}
	machines, err := directory.Read(func() []byte { return d.lengthPrefixed(directory.MaxPartBytes) })
	d.setErr(err)
	return machines
}
