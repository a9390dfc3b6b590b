package diagnose

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// This file decides which findings only follow from another.

// consequence says that a finding with one of some causes explains findings with some effects.
type consequence struct {
	causes, effects []cause
	isLocal         bool // only an effect whose nodes are all nodes of the cause
	isOfMachines    bool // only an effect whose machines are all machines of the cause
}

// consequences has no cycle. The first row that fits a finding applies.
var consequences = []consequence{
	{
		causes: []cause{causeNoQuorum},
		effects: []cause{
			causeMachineNoQuorum, causeMachineNoLeader, causeSurveyFailed, causeLagging, causeMoved,
			causeUnconfirmed, causeChangePending, causeZoneNeeded, causeBackupFails, causeArchiveLags,
			causeMoveStuck, causeCreateStuck, causeDropStuck,
		},
	},
	{causes: []cause{causeNoQuorum}, effects: []cause{causeDown, causeReplicaFails}, isLocal: true},
	{causes: []cause{causeMachineNoQuorum}, effects: []cause{causeDown}, isLocal: true},
	{
		causes: []cause{causeMachineNoQuorum}, effects: []cause{causeReplicaFails},
		isLocal: true, isOfMachines: true,
	},
	{causes: []cause{causeVersionSkew}, effects: []cause{causeSurveyFailed}},
	{causes: []cause{causeDown}, effects: []cause{causeUnresolvedName}, isLocal: true},
	{
		causes: []cause{
			causeDown, causeWrongCertificate, causeTLSMismatch, causeWrongAddress, causeUnresolvedName,
			causeSetBack, causeDiskFull, causeDiskHung,
		},
		effects: []cause{
			causeUnreplaced, causeHealing, causeCannotHeal, causeMoveStuck, causeDropStuck,
		},
		isLocal: true,
	},
}

// shortfall is a resource of which a node has too little. The zero value means none.
type shortfall struct {
	node     core.NodeID
	resource string // core.StalledDisk or core.StalledMemory
}

// causesFirst sets Follows, and moves each finding that follows from another directly behind that.
// The errors among findings must come first.
func causesFirst(findings []Finding) []Finding {
	effects := make([][]Finding, len(findings))
	for i := range findings {
		root := i
		for at := explainedAt(findings, i); at >= 0; at = explainedAt(findings, at) {
			root = at
		}
		findings[i].Follows = ""
		if root != i {
			findings[i].Follows = findings[root].Cause
			effects[root] = append(effects[root], findings[i])
		}
	}
	list := []Finding{}
	for i, f := range findings {
		if f.Follows == "" {
			list = append(append(list, f), effects[i]...)
		}
	}
	return list
}

// explainedAt returns the index of the finding that explains findings[i], or -1. That is the first
// about the same shortfall, or an Error by the table of consequences.
func explainedAt(findings []Finding, i int) int {
	effect := &findings[i]
	if effect.lacks != (shortfall{}) {
		return slices.IndexFunc(findings[:i], func(f Finding) bool { return f.lacks == effect.lacks })
	}
	for _, c := range consequences {
		if !effect.isOneOf(c.effects) {
			continue
		}
		if at := slices.IndexFunc(findings, func(f Finding) bool {
			fitsNodes := !c.isLocal || covers(f.Nodes, effect.Nodes)
			fitsMachines := !c.isOfMachines || covers(f.Machines, effect.Machines)
			return f.Severity == Error && f.isOneOf(c.causes) && fitsNodes && fitsMachines
		}); at >= 0 {
			return at
		}
	}
	return -1
}

func (f *Finding) isOneOf(list []cause) bool {
	return slices.ContainsFunc(list, func(c cause) bool { return c.name == f.Cause })
}

// covers reports whether some is not empty, and all has each of its elements.
func covers[E comparable](all, some []E) bool {
	isOther := func(e E) bool { return !slices.Contains(all, e) }
	return len(some) > 0 && !slices.ContainsFunc(some, isOther)
}
