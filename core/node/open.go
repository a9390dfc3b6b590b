package node

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// open opens every group with the state in its store and its newest snapshot.
func (h *Handler) open() error {
	groups, err := h.begin()
	if err != nil {
		return err
	}
	for _, g := range groups {
		var replica *engine.Replica
		if g != core.DefaultGroup && h.config.Replica != nil {
			r, ok := h.config.Replica(g)
			if !ok {
				continue
			}
			replica = &r
		}
		m, state, err := h.load(g)
		if err == nil {
			err = h.attach(m, state, replica)
		}
		if replica != nil && h.isDamage(g, err) {
			h.config.OnDamage(g, err)
		} else if err != nil {
			return fmt.Errorf("open group %d: %w", g, err)
		}
	}
	return nil
}

// begin creates the groups that the store does not have yet, and returns all ids, ascending.
func (h *Handler) begin() ([]core.GroupID, error) {
	groups, err := h.config.Store.Groups()
	if err != nil {
		return nil, fmt.Errorf("list groups: %w", err)
	}
	var batch []core.Update
	for _, g := range h.config.Groups {
		if slices.Contains(groups, g.ID) {
			continue
		}
		if err := h.checkUnused(g.ID); err != nil {
			return nil, fmt.Errorf("begin group %d: %w", g.ID, err)
		}
		if err := g.Members.Check(); err != nil {
			return nil, fmt.Errorf("begin group %d: %w", g.ID, err)
		}
		meta := &core.SnapshotMeta{Membership: g.Members}
		batch = append(batch, core.Update{Group: g.ID, Install: meta})
		groups = append(groups, g.ID)
	}
	if len(batch) > 0 {
		if err := h.config.Store.Write(batch); err != nil {
			return nil, fmt.Errorf("begin groups: %w", err)
		}
	}
	slices.Sort(groups)
	return groups, nil
}

// checkUnused returns an error if the store lacks a group of which there are snapshots: its log and
// its vote were lost.
func (h *Handler) checkUnused(g core.GroupID) error {
	held, err := h.config.Snapshots.List(g)
	if err == nil && len(held) > 0 {
		err = fmt.Errorf("%w: its log is gone, but there is a snapshot of %v", core.ErrCorrupt, held[0])
	}
	return err
}

// load makes the machine of a stored group, and restores its snapshot. It may run on a worker.
func (h *Handler) load(g core.GroupID) (*machine, core.State, error) {
	state, err := h.config.Store.State(g)
	if err != nil {
		return nil, state, fmt.Errorf("read state: %w", err)
	}
	sm, err := h.config.Machine(g)
	if err != nil {
		return nil, state, fmt.Errorf("create machine: %w", err)
	}
	m := newMachine(h, g, sm)
	m.sm.SetLevel(state.Snapshot.Membership.FeatureLevel())
	if state.Snapshot.Size > 0 {
		if err := m.restore(&state.Snapshot); err != nil {
			m.close()
			return nil, state, err
		}
	}
	if err := m.comparison.expect(h, g, &state); err != nil {
		m.close()
		return nil, state, err
	}
	m.recorded = state.Snapshot.Position
	if err := h.remover.removeLeftovers(g, state.Snapshot.Position); err != nil {
		m.close()
		return nil, state, err
	}
	return m, state, nil
}

// attach opens the group of a loaded machine in the engine. After an error it closes the machine.
func (h *Handler) attach(m *machine, state core.State, replica *engine.Replica) (err error) {
	switch log := (storeLog{h.config.Store, m.group, &h.config}); {
	case h.err != nil:
		err = core.ErrClosed
	case replica != nil:
		err = h.engine.OpenReplica(m.group, *replica, state, log)
	default:
		err = h.engine.Open(m.group, state, log)
	}
	if err != nil {
		m.close()
		return err
	}
	if c := &m.comparison; c.earlier.Sum != 0 {
		h.engine.Expect(c.earlier, c.holds())
	}
	at, _ := h.machineAt(m.group)
	h.machines = slices.Insert(h.machines, at, m)
	h.states.Store(m.group, m.sm)
	if state.Snapshot.Size > 0 {
		m.publish()
	}
	return nil
}

// storeLog is the log of one group in a store. It implements raft.Log.
type storeLog struct {
	store core.Store
	group core.GroupID

	config *Config
}

func (l storeLog) Entries(dst []core.Entry, lo, hi core.Index, maxBytes int) ([]core.Entry, error) {
	entries, err := l.store.Entries(dst, l.group, lo, hi, maxBytes)
	noteRead(l.config, l.group, 0, err)
	return entries, err
}

func (l storeLog) Term(i core.Index) (core.Term, error) { return l.store.Term(l.group, i) }

// errSnapshotDiffers is returned if the body of a snapshot is not the one that the log recorded.
var errSnapshotDiffers = errors.New("node: snapshot body does not match its metadata")

// openSnapshot opens the body of a snapshot and checks that it is the one that meta describes.
func (h *Handler) openSnapshot(
	g core.GroupID, meta *core.SnapshotMeta,
) (core.SnapshotReader, error) {
	r, err := h.config.Snapshots.Open(g, meta.Position)
	if err != nil {
		return nil, fmt.Errorf("open snapshot %v: %w", meta.Position, err)
	}
	if r.Size() != meta.Size || r.Checksum() != meta.Checksum {
		defer r.Close()
		return nil, fmt.Errorf("open snapshot %v: %w: %w: got size %d checksum %x, want %d %x",
			meta.Position, core.ErrCorrupt, errSnapshotDiffers,
			r.Size(), r.Checksum(), meta.Size, meta.Checksum)
	}
	return r, nil
}

// body returns a reader of the whole body.
func body(r core.SnapshotReader) io.Reader { return io.NewSectionReader(r, 0, r.Size()) }
