package datadir

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// handOver makes the target the only directory on which the node starts. At no step can both start.
// After an interruption, the target counts as a former directory, so the same command finishes.
func (m *migration) handOver(target nodedir.Identity) error {
	if err := m.markMoved(target, m.to.Dir, m.from); err != nil {
		return err
	}
	if err := m.markMoved(m.owner, m.from.Dir, m.to); err != nil {
		return err
	}
	target.MovedTo = ""
	return target.Write(m.fs, m.to.Dir)
}

// markMoved writes an identity to dir which says that its node is in another place.
func (m *migration) markMoved(owner nodedir.Identity, dir string, to Place) (err error) {
	if to.Dir, err = filepath.Abs(to.Dir); err != nil {
		return err
	}
	owner.MovedTo = to.String()
	return owner.Write(m.fs, dir)
}

// checkMoves refuses a source that the node has left. If the node has left the target, it sets
// m.former, or refuses a target that is out of date.
func (m *migration) checkMoves() error {
	// Without an identity, the target has to be empty.
	target, err := nodedir.ReadIdentity(m.fs, m.to.Dir)
	isFormer := err == nil && m.directories() == 2 && target.MovedTo != "" &&
		target.Node == m.owner.Node && target.Cluster == m.owner.Cluster && target.Store == m.to.Store
	isInterrupted := isFormer && isMovedTo(m.owner, m.to.Dir) && isMovedTo(target, m.from.Dir)
	if moved := m.owner.CheckNotMoved(m.from.Dir); moved != nil && !isInterrupted {
		return exit.Mark(moved, exit.ErrUsage)
	}
	if !isFormer {
		return nil
	}
	// A start raises the incarnation before it writes. rejoin and recover change the identity.
	now, err := nodedir.ReadRuns(m.fs, m.from.Dir)
	then, errThen := nodedir.ReadRuns(m.fs, m.to.Dir)
	if err := errors.Join(err, errThen); err != nil {
		return err
	}
	target.Store, target.MovedTo = m.owner.Store, m.owner.MovedTo
	if now.Last != then.Last || target != m.owner {
		return exit.Usagef("%s is out of date, because node %d has run or was changed since it left. "+
			"Move that directory out of the data path, and repeat the command", m.to.Dir, target.Node)
	}
	target.Store = m.to.Store
	m.former = &target
	return nil
}

// isMovedTo reports whether an identity says that its node is in dir.
func isMovedTo(owner nodedir.Identity, dir string) bool {
	_, named, _ := strings.Cut(owner.MovedTo, ":")
	a, errNamed := os.Stat(named)
	b, err := os.Stat(dir)
	return errNamed == nil && err == nil && os.SameFile(a, b)
}

// moveBack returns the node to m.former, once the log there has been read. It does not open the
// source, whose store may be the reason to go back.
func (m *migration) moveBack(ctx context.Context) (nodedir.Amount, error) {
	log, err := m.openCopy(ctx, m.to.Store, m.to.path())
	if err != nil {
		return nodedir.Amount{}, fmt.Errorf("open %v: %w", m.to, err)
	}
	r, err := m.source(log).Measure(ctx)
	if err = closeAll(err, log); err != nil {
		return r, fmt.Errorf("read %v: %w", m.to, err)
	}
	return r, m.handOver(*m.former)
}
