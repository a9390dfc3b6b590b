package source

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// openDamaged opens the log of a machine in a data directory with damage. Damage to other machines
// only gets a warning. Damage to this one is an error, unless Request.Salvages is set.
func (r Request) openDamaged(
	machine string, damage error, warnings io.Writer,
) (*stoppedNode, error) {
	s, err := r.openWith(datadir.Salvage, machine, warnings)
	if err != nil {
		return nil, damage
	}
	switch loss, hasLoss := s.Losses[s.group]; {
	case !hasLoss:
		quote.Fprintf(warnings, "warning: %v; machine %s is intact\n", damage,
			cmp.Or(machine, core.DefaultMachine))
	case !r.Salvages:
		return nil, errors.Join(loss.Err, s.Close())
	}
	return s, nil
}

// WithSalvage adds to an error about damage to a data directory the command that saves what is
// intact, or that nothing is. The directory must be closed.
func (r Request) WithSalvage(err error, machine string) error {
	if !errors.Is(err, core.ErrCorrupt) || r.Salvages || r.path == "" || r.IsURL() {
		return err
	}
	if !r.hasIntactState(machine) {
		return fmt.Errorf("%w. No state of machine %s can be saved from this directory: use another "+
			"replica, or a backup", err, cmp.Or(machine, core.DefaultMachine))
	}
	on := ""
	if machine != "" {
		on = " --on-machine " + quote.Shell(machine)
	}
	return fmt.Errorf("%w. To save what is intact: tidelock log replay %s%s --salvage --save FILE",
		err, quote.Path(r.path), on)
}

// hasIntactState reports whether --salvage finds a snapshot or a first entry to begin with.
func (r Request) hasIntactState(machine string) bool {
	s, err := r.openWith(datadir.Salvage, machine, nil)
	if err != nil {
		return false
	}
	defer s.Close() // it was only read
	state, _, err := s.State()
	if err != nil {
		return false
	}
	if state.Snapshot.Size > 0 && s.CheckSnapshot(s.group) == nil {
		return true
	}
	if state.Snapshot.Size > 0 && state.Start.Index > 0 || state.Last.Index == state.Start.Index {
		return false
	}
	_, err = s.Entries(nil, state.Start.Index+1, state.Start.Index+2)
	return err == nil
}

// Intact returns what can be read of a span of a data directory. That ends before the first damaged
// entry, and begins without the snapshot if that is damaged and the log is complete. missing says
// what the damage has cost; empty: nothing.
func (l *Log) Intact(span moment.Span) (_ moment.Span, missing string) {
	s := l.stopped
	if s.CheckSnapshot(s.group) != nil && l.state.Start.Index == 0 {
		span.Meta.Snapshot, span.Body = core.SnapshotMeta{}, nil
	}
	loss, hasLoss := s.Losses[s.group]
	last, end := max(loss.Last, l.state.Last.Index), span.Last
	for next, hi := span.Meta.Snapshot.Index+1, end+1; next <= end; {
		entries, err := s.Entries(nil, next, hi)
		if err != nil && hi == next+1 {
			span.Last, loss.Err, loss.IsExact, hasLoss = next-1, err, loss.IsExact || !hasLoss, true
			break
		}
		next += core.Index(len(entries))
		if err != nil || hi <= end {
			hi = next + 1 // one by one, up to the damage
		}
	}
	switch {
	case !hasLoss:
	case last > span.Last && loss.IsExact:
		missing = fmt.Sprintf("the entries %d to %d: %v", span.Last+1, last, loss.Err)
	case last > span.Last:
		missing = fmt.Sprintf("the entries %d to %d, and perhaps later ones: %v", span.Last+1,
			last, loss.Err)
	case !loss.IsExact:
		missing = fmt.Sprintf("any entries after %d: %v", span.Last, loss.Err)
	}
	if _, ok := s.Losses[s.group]; ok && loss.Sure < span.Last {
		missing = fmt.Sprintf("any entries that have replaced those after %d; %s", loss.Sure,
			cmp.Or(missing, loss.Err.Error()))
	}
	return span, missing
}
