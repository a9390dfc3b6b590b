package diagnose

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// This file decides which findings only follow from another.

// consequence says that a finding with one of some causes explains those with others.
type consequence struct {
	causes, effects []cause
	isLocal         bool // only an effect whose nodes are all among those of the cause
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
	{
		causes:  []cause{causeNoQuorum, causeMachineNoQuorum},
		effects: []cause{causeDown, causeReplicaFails}, isLocal: true,
	},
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
			isNear := !c.isLocal || f.covers(effect.Nodes)
			return f.Severity == Error && f.isOneOf(c.causes) && isNear
		}); at >= 0 {
			return at
		}
	}
	return -1
}

func (f *Finding) isOneOf(list []cause) bool {
	return slices.ContainsFunc(list, func(c cause) bool { return c.name == f.Cause })
}

// covers reports whether there are some nodes, and a finding is about all of them.
func (f *Finding) covers(nodes []core.NodeID) bool {
	isOther := func(id core.NodeID) bool { return !slices.Contains(f.Nodes, id) }
	return len(nodes) > 0 && !slices.ContainsFunc(nodes, isOther)
}
