package server

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// readReplicas adds the replicas that the records list. A group without a record is kept, but not
// opened: the disk to which its votes belong is unknown. Errors: core.ErrCorrupt.
func (p *parts) readReplicas() (err error) {
	if p.strays, err = p.records.ReadReplicas(p.store); err != nil {
		return err
	}
	for _, record := range p.records.Replicas() {
		p.addReplica(record)
	}
	for _, g := range p.strays {
		p.Log.Warn("the store has a group that "+nodedir.ReplicasName+" lacks; it stays closed",
			"group", uint64(g))
	}
	return nil
}

// addReplica adds a replica that is not open yet.
func (p *parts) addReplica(record nodedir.Replica) *replica {
	r := &replica{
		id: record.Group, name: record.Name, disk: record.Disk, log: p.Log.With("machine", record.Name),
		history: func() core.History { return record.History },
	}
	p.replicas.add(r)
	return r
}

// storedReplica implements node.Config.Replica.
func (p *parts) storedReplica(g core.GroupID) (engine.Replica, bool) {
	if r := p.replicas.get(g); r != nil {
		return engine.Replica{Disk: r.disk}, true
	}
	return engine.Replica{}, false
}

// holding returns the status of all replicas but that of core.DefaultGroup.
func (p *parts) holding() directory.Holding {
	h := directory.Holding{Node: p.ID}
	records := p.records.Replicas()
	open := map[core.GroupID]core.GroupStatus{}
	if len(records) > 0 {
		for _, g := range p.node.Status().Groups {
			open[g.Group] = g
		}
	}
	for _, record := range records {
		h.Replicas = append(h.Replicas, p.describeReplica(record, open[record.Group]))
	}
	for _, g := range p.strays {
		if p.replicas.get(g) == nil {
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

// describeReplica describes a replica. g is its status in the node, or zero.
func (p *parts) describeReplica(record nodedir.Replica, g core.GroupStatus) directory.Replica {
	r := p.replicas.get(record.Group)
	if r == nil || !r.isOpen.Load() || g.Group == 0 {
		closed := directory.Replica{Error: "it is not open yet"}
		closed.Group, closed.Name = record.Group, record.Name
		if r != nil && r.trouble.Load() != nil {
			closed.Error = *r.trouble.Load()
		}
		return closed
	}
	s := core.NodeStatus{Groups: []core.GroupStatus{g}}
	r.addStatus(&s)
	return directory.Replica{
		GroupStatus: s.Groups[0], LongCommands: s.LongCommands, Services: s.Services,
		StoppedConversions: s.StoppedConversions, Backup: p.backupStatus(r.id),
	}
}
