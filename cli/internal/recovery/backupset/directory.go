package backupset

import (
	"bufio"
	"cmp"
	"io"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// magicBytes is what session.HasDirectory needs.
const magicBytes = 8

// ReadDirectory returns the description and the machine directory of one machine's backup. It does
// not read the state that follows. The path is used in errors.
func ReadDirectory(file io.Reader, path string) (backup.Meta, *directory.Directory, error) {
	body, err := backup.NewReader(file, path)
	if err != nil {
		return backup.Meta{}, nil, err
	}
	state, machine := bufio.NewReader(body), session.Wrap(unread{})
	head, err := state.Peek(magicBytes)
	if err == io.EOF {
		err = nil
	} else if session.HasDirectory(head) {
		err = machine.Restore(state)
	}
	return body.Meta(), machine.Directory(), err
}

// unread is a machine that can only be restored, and ignores its state.
type unread struct{ core.StateMachine }

// Restore implements core.StateMachine.
func (unread) Restore(io.Reader) error { return nil }

// Ready returns the machines of a directory that admit clients, by name.
func Ready(d *directory.Directory) []*directory.Group {
	ready := slices.DeleteFunc(slices.Clone(d.Groups), func(g *directory.Group) bool {
		return g.State != directory.Ready
	})
	slices.SortFunc(ready, func(a, b *directory.Group) int { return cmp.Compare(a.Name, b.Name) })
	return ready
}

// SetReplicas sets the numbers of replicas with which a machine is restored, its template and its
// ancestors. A recovery during a move can leave it with one replica more, which no new machine may
// have.
func (m *Machine) SetReplicas(g *directory.Group) {
	m.Replicas = min(max(len(g.Replicas)-1, 0)|1, directory.MaxReplicas)
	m.Wanted, m.WantedLater, m.Like = g.Wanted, g.WantedLater, g.Like
	m.Ancestors = append([]core.HistoryID(nil), g.Lineage()[1:]...)
	if g.Wanted == len(g.Replicas)+1 && !g.WantedLater { // it was created while a node was down
		m.Replicas, m.Wanted = g.Wanted, 0
	}
}
