package replicas

import (
	"cmp"
	"errors"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/scripting"
)

const notOpenYet = "it is not open yet"

// Holding returns the status of all replicas but that of core.DefaultGroup.
func (s *Set) Holding() directory.Holding {
	return s.holding(func(core.GroupID) bool { return true })
}

func (s *Set) holding(isWanted func(core.GroupID) bool) directory.Holding {
	h := directory.Holding{Node: s.config.Node}
	listed := s.config.Records.Replicas()
	open := map[core.GroupID]core.GroupStatus{}
	if len(listed) > 0 {
		for _, g := range s.node.Status().Groups {
			open[g.Group] = g
		}
	}
	for _, record := range listed {
		if isWanted(record.Group) {
			h.Replicas = append(h.Replicas, s.describe(record, open[record.Group]))
		}
	}
	for _, g := range s.strays {
		// It may have been opened and deleted since.
		if isWanted(g) && s.others.get(g) == nil && !s.lacksLog(g) {
			h.Replicas = append(h.Replicas, directory.Replica{
				GroupStatus: core.GroupStatus{Group: g}, Error: nodedir.ReplicasName + " lacks it",
			})
		}
	}
	slices.SortFunc(h.Replicas, func(a, b directory.Replica) int {
		return cmp.Compare(a.Group, b.Group)
	})
	return h
}

// Report returns the replicas for a survey: those of Holding or, for directory.Request.CallsOf,
// those of some groups with their calls.
func (s *Set) Report(callsOf []core.GroupID) []directory.Replica {
	if len(callsOf) == 0 {
		return s.Holding().Replicas
	}
	list := s.holding(func(g core.GroupID) bool { return slices.Contains(callsOf, g) }).Replicas
	for i := range list {
		if r := s.others.get(list[i].Group); r != nil && list[i].Error == "" && r.isOpen.Load() {
			list[i].Calls = r.scriptCalls()
		}
	}
	return list
}

func (s *Set) lacksLog(g core.GroupID) bool {
	_, err := s.config.Store.State(g)
	return errors.Is(err, core.ErrNoGroup)
}

// describe describes a replica. g is its status in the node, or zero.
func (s *Set) describe(record nodedir.Replica, g core.GroupStatus) directory.Replica {
	r := s.others.get(record.Group)
	if r == nil || !r.isOpen.Load() || g.Group == 0 {
		closed := directory.Replica{Error: notOpenYet}
		closed.Group, closed.Name = record.Group, record.Name
		if r != nil {
			closed.Error, closed.Damaged = r.whyClosed(), r.damage.Load() != nil
		}
		if closed.Damaged && r.lacksSnapshot.Load() {
			state, err := s.config.Store.State(record.Group)
			closed.NeedsSnapshot = err == nil && state.Start.Index > 0
		}
		if closed.Error == notOpenYet && s.lacksLog(record.Group) { // as after a rejoin
			closed.Error, closed.Damaged = directory.NoLog, true
		}
		if closed.Error == notOpenYet { // as while the cluster has no leader
			closed.LastTime = s.lastTime(record.Group)
		}
		return closed
	}
	status := core.NodeStatus{Groups: []core.GroupStatus{g}}
	r.AddStatus(&status)
	s.config.AddSpace(&status.Groups[0])
	s.AddLastTime(&status.Groups[0])
	described := directory.Replica{
		GroupStatus: status.Groups[0], LongCommands: status.LongCommands, Services: status.Services,
		WaitingConversions: status.WaitingConversions,
		StoppedConversions: status.StoppedConversions, Backup: s.config.BackupStatus(r.id),
		Replaced: s.replaced.damage(r.id), Crashing: status.Crashing, LastTerm: s.lastTerm(&g),
		Timers: status.Timers, ScriptWebhooks: status.ScriptWebhooks, HasRoutes: status.HasRoutes,
		HasPublicCommands: status.HasPublicCommands,
		TimeZones:         status.TimeZones,
	}
	if m, ok := r.made.(*scripting.Machine); ok {
		described.ScriptAgeMS = m.Recorder().ScriptAge().Milliseconds()
		described.PreviousVersion, described.UpgradedFrom = m.Previous()
	}
	return described
}

// scriptCalls returns directory.Replica.Calls of an open replica.
func (r *Replica) scriptCalls() *core.ScriptCalls {
	if m, ok := r.made.(*scripting.Machine); ok {
		return m.Recorder().Calls()
	}
	return nil
}

// lastTerm returns directory.Replica.LastTerm.
func (s *Set) lastTerm(g *core.GroupStatus) core.Term {
	if g.Leader != 0 {
		return 0
	}
	state, err := s.config.Store.State(g.Group)
	if err != nil || state.Last.Index != g.LastIndex { // the log has changed meanwhile
		return 0
	}
	return state.Last.Term
}

// AddLastTime sets core.GroupStatus.LastTime of an open replica.
func (s *Set) AddLastTime(g *core.GroupStatus) {
	if g.Leader == 0 && g.AppliedIndex < g.LastIndex {
		g.LastTime = s.lastTime(g.Group)
	}
}

// lastTime returns the time of the last entry of a group in the store, or zero.
func (s *Set) lastTime(g core.GroupID) int64 {
	state, err := s.config.Store.State(g)
	if err != nil {
		return 0
	}
	last, _ := nodedir.LastTime(s.config.Store, g, state) // zero means unknown
	return last
}
