package operate

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// machineList is the answer of Cluster.Machines. Its JSON form is stable.
type machineList struct {
	Machines []listedMachine `json:"machines"` // by default the default one, then by name

	Total   int                    `json:"total"`   // machines of the cluster
	Matched int                    `json:"matched"` // those that pass the filters, before the limit
	Scripts []diagnose.ScriptCount `json:"scripts"` // of the matched ones
}

// listedMachine is a machine with its placement.
type listedMachine struct {
	Name     string          `json:"name"`
	State    directory.State `json:"state"` // creating or ready
	Replicas []core.NodeID   `json:"replicas"`
	Leader   core.NodeID     `json:"leader,omitempty"` // zero: none has answered
	Moving   bool            `json:"moving,omitempty"` // Replicas are those after the move
	Silent   []core.NodeID   `json:"silent,omitempty"` // the Replicas that are silent or not open

	// The newest that a replica has reported.
	FeatureLevel core.FeatureLevel `json:"feature_level,omitempty"`
	Size         int64             `json:"size,omitempty"`
	MaxSize      int64             `json:"max_size,omitempty"`
	EventBytes   int64             `json:"event_bytes,omitempty"`
	Script       string            `json:"script,omitempty"` // core.GroupStatus.Machine
	diagnose.ScriptID

	Like string `json:"like,omitempty"`

	applied core.Index // of Size
	term    core.Term  // the term of Leader
}

// Machines lists the machines of the cluster in JSON. The list has all changes that were
// acknowledged before, unless isStale.
func (c Cluster) Machines(ctx context.Context, isStale bool) ([]byte, error) {
	return c.SelectMachines(ctx, isStale, diagnose.Selection{})
}

// SelectMachines is Machines for some machines, in some order.
func (c Cluster) SelectMachines(
	ctx context.Context, isStale bool, selection diagnose.Selection,
) ([]byte, error) {
	return c.status(ctx, func(s core.NodeStatus) ([]byte, error) {
		g, _ := s.Group(core.DefaultGroup)
		first := listedMachine{
			Name: core.DefaultMachine, State: directory.Ready, Replicas: []core.NodeID{}, Leader: g.Leader,
		}
		first.measure(g)
		for _, m := range g.Members {
			first.Replicas = append(first.Replicas, m.ID)
		}
		others, err := c.otherMachines(isStale)
		if err != nil {
			return nil, err
		}
		all := append([]listedMachine{first}, others...)
		shown, matched := diagnose.Select(selection, all, listedMachine.listed)
		return marshal(machineList{shown, len(all), len(matched), diagnose.CountScripts(matched)})
	})
}

// listed returns what a diagnose.Selection reads.
func (m listedMachine) listed() diagnose.Listed {
	l := diagnose.Listed{
		Name: m.Name, State: string(m.State), IsDegraded: len(m.Silent) > 0, Replicas: m.Replicas,
		Leader: m.Leader, Script: m.ScriptID, Size: m.Size,
	}
	switch {
	case m.State != directory.Ready:
	case m.Leader == 0:
		l.State = "leaderless"
	case m.Moving:
		l.State = "moving"
	}
	return l
}

// otherMachines returns the machines of the directory.
func (c Cluster) otherMachines(isStale bool) (list []listedMachine, err error) {
	var d directory.Directory
	var census directory.Census
	err = c.askDirectory(directory.Request{Verb: directory.List, Stale: isStale}, &d)
	if err == nil && len(d.Groups) > 0 {
		err = c.askDirectory(directory.Request{Verb: directory.Survey}, &census)
	}
	if err != nil {
		return nil, err
	}
	at := map[core.GroupID]int{}
	for _, g := range d.Groups {
		if g.State == directory.Dropped || g.State == directory.Creating && g.Replaces != 0 {
			continue
		}
		at[g.ID] = len(list)
		list = append(list, listedMachine{
			Name: g.Name, State: g.State, Replicas: g.Replicas, Moving: g.IsMoving(),
			Silent: slices.Clone(g.Replicas), Like: g.Like,
		})
	}
	for _, h := range census.Nodes {
		for _, r := range h.Replicas {
			if i, ok := at[r.Group]; ok && r.Error == "" {
				list[i].add(h.Node, r.GroupStatus)
			}
		}
	}
	return list, nil
}

// add takes note of the replica on a node. Of two leaders, the one with the higher term counts.
func (m *listedMachine) add(node core.NodeID, g core.GroupStatus) {
	m.Silent = slices.DeleteFunc(m.Silent, func(id core.NodeID) bool { return id == node })
	if g.Leader == node && g.Term > m.term {
		m.Leader, m.term = node, g.Term
	}
	m.measure(g)
}

// measure takes the level, the size and the script from a replica, unless another is further.
func (m *listedMachine) measure(g core.GroupStatus) {
	if g.AppliedIndex > m.applied {
		m.applied, m.FeatureLevel, m.Size, m.MaxSize = g.AppliedIndex, g.FeatureLevel, g.Size, g.MaxSize
		m.EventBytes, m.Script, m.ScriptID = g.EventBytes, g.Machine, diagnose.ParseScriptID(g.Machine)
	}
}

// askDirectory carries out a request, and decodes its reply.
func (c Cluster) askDirectory(r directory.Request, into any) error {
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	reply, err := c.Submit(core.RequestDirectory, data)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(reply.Result.Value, into); err != nil {
		return fmt.Errorf("decode reply to %s: %w", r.Verb, err)
	}
	return nil
}
