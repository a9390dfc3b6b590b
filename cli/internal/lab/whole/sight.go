package whole

import (
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// Look returns the open replicas of the members whose event loops run, whatever their links. It
// needs no leader.
func (w *World) Look() rules.Sight {
	s := rules.Sight{
		At: time.Now(), Directory: new(directory.Directory), Machines: map[string][]core.GroupStatus{},
	}
	var replicas []directory.Replica
	for _, n := range w.Truth.Nodes {
		h := w.Host(n.ID)
		var own directory.Census
		switch {
		case h.Node == nil:
			s.Down++
			continue
		case n.State == rules.Hung:
			s.Unseen++
			continue
		case w.Ask(n.ID, directory.Request{Verb: directory.Survey, Stale: true}, &own) != nil:
			s.Unseen++
		case len(own.Nodes) > 0: // a node that is no member yet lists none
			replicas = append(replicas, own.Nodes[0].Replicas...)
			if own.Directory.Index > s.Directory.Index {
				s.Directory = own.Directory
			}
		}
		s.Machines[core.DefaultMachine] = append(s.Machines[core.DefaultMachine], h.Group())
	}
	for _, r := range replicas {
		if g := s.Directory.Group(r.Group); g != nil && g.State == directory.Ready && r.Error == "" {
			s.Machines[g.Name] = append(s.Machines[g.Name], r.GroupStatus)
		}
	}
	return s
}

// Keeps reports whether no part of the plan breaks a trait.
func (p Plan) Keeps(t Trait) bool {
	return !slices.ContainsFunc(p.Parts, func(p Part) bool { return slices.Contains(p.Breaks, t) })
}
