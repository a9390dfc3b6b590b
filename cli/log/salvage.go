package log

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/cli/internal/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// openStopped opens the log of a machine in a data directory. Damage to other machines only gets a
// warning. Damage to this one is an error, unless --salvage is set.
func openStopped(o Options) (stopped, error) {
	s, damage := openWith(datadir.Open, o)
	if !errors.Is(damage, core.ErrCorrupt) {
		return s, damage
	}
	s, err := openWith(datadir.Salvage, o)
	if err != nil {
		return s, damage
	}
	switch loss, hasLoss := s.Losses[s.group]; {
	case !hasLoss:
		quote.Fprintf(o.Err, "warning: %v; machine %s is intact\n", damage, o.machineName())
	case !o.salvage:
		return stopped{}, errors.Join(loss.Err, s.Close())
	}
	return s, nil
}

// openWith opens the log of a machine, whose state must not be damaged.
func openWith(open func(string) (*datadir.Data, error), o Options) (s stopped, err error) {
	if s.Data, err = open(o.Dir); err != nil {
		return s, err
	}
	if s.group, err = datadir.GroupOf(o.Dir, o.OnMachine); err == nil {
		_, err = s.Store.State(s.group)
	}
	if errors.Is(err, core.ErrNoGroup) && s.Losses == nil { // the command reports it
		err = nil
	}
	if err != nil {
		return stopped{}, errors.Join(err, s.Close())
	}
	s.Log = s.Data.Log(s.group, o.Err)
	return s, nil
}

func (o Options) machineName() string { return cmp.Or(o.OnMachine, core.DefaultMachine) }

// withSalvage adds to an error about damage the command that saves what is intact, or that nothing
// is. The directory must be closed.
func (o Options) withSalvage(err error) error {
	if !errors.Is(err, core.ErrCorrupt) || o.salvage || o.Dir == "" {
		return err
	}
	if !hasIntactState(o) {
		return fmt.Errorf("%w. No state of machine %s can be saved from this directory: use another "+
			"replica, or a backup", err, o.machineName())
	}
	on := ""
	if o.OnMachine != "" {
		on = " --on-machine " + quote.Shell(o.OnMachine)
	}
	return fmt.Errorf("%w. To save what is intact: tidelock log replay %s%s --salvage --save FILE",
		err, quote.Path(o.Dir), on)
}

// hasIntactState reports whether --salvage finds a snapshot or a first entry to begin with.
func hasIntactState(o Options) bool {
	s, err := openWith(datadir.Salvage, o)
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

// keepIntact makes the player end before the first entry that cannot be read, and begin without
// the snapshot if that is damaged and the log is complete. It notes what is missing.
func (p *player) keepIntact(s stopped) {
	if s.CheckSnapshot(s.group) != nil && p.state.Start.Index == 0 {
		p.from = core.SnapshotMeta{}
	}
	loss, hasLoss := s.Losses[s.group]
	last, end := max(loss.Last, p.state.Last.Index), p.to
	for next, hi := p.from.Index+1, end+1; next <= end; {
		entries, err := s.Entries(nil, next, hi)
		if err != nil && hi == next+1 {
			p.to, loss.Err, loss.IsExact, hasLoss = next-1, err, loss.IsExact || !hasLoss, true
			break
		}
		next += core.Index(len(entries))
		if err != nil || hi <= end {
			hi = next + 1 // one by one, up to the damage
		}
	}
	switch {
	case !hasLoss:
	case last > p.to && loss.IsExact:
		p.missing = fmt.Sprintf("the entries %d to %d: %v", p.to+1, last, loss.Err)
	case last > p.to:
		p.missing = fmt.Sprintf("the entries %d to %d, and perhaps later ones: %v", p.to+1, last,
			loss.Err)
	case !loss.IsExact:
		p.missing = fmt.Sprintf("any entries after %d: %v", p.to, loss.Err)
	}
	if _, ok := s.Losses[s.group]; ok && loss.Sure < p.to {
		p.missing = fmt.Sprintf("any entries that have replaced those after %d; %s", loss.Sure,
			cmp.Or(p.missing, loss.Err.Error()))
	}
}
