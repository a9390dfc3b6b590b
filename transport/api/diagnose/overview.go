package diagnose

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// OverviewOf is Overview for a machine other than the default one, after Survey. It has a row for
// each replica, and the findings about the machine and its nodes. Errors: core.ErrNoMachine, and
// core.ErrBusy if the survey has failed.
func (v *View) OverviewOf(name string) (Overview, error) {
	m := v.machine(name)
	if v.surveyErr != nil {
		return Overview{}, fmt.Errorf("%w: survey the machines: %v", core.ErrBusy, v.surveyErr)
	} else if m == nil {
		return Overview{}, fmt.Errorf("%w: %.64s", core.ErrNoMachine, name)
	}
	findings := v.findingsOf(m)
	s := Overview{
		Healthy: Healthy(findings), Headline: "machine " + name + ": " + m.ownSummary(),
		Voters: len(m.Voters), Majority: m.Voters.Majority(), Spare: m.Tolerance(), Commit: m.Commit,
		Findings: findings,
	}
	if m.Leader != nil {
		s.Leader = m.Leader.ID
	}
	for _, r := range m.Replicas {
		line := m.row(r)
		if own := v.find(r.ID); own != nil {
			node := v.row(own)
			line.Endpoint, line.Zone, line.Error = node.Endpoint, node.Zone, node.Error
			line.Store, line.Transport = node.Store, node.Transport
		}
		if why, _ := v.absence(m, r); r.Group == nil && why != "" {
			line.Error = why
		}
		line.Problems = causes(findings, r.ID)
		s.Nodes = append(s.Nodes, line)
	}
	return s, nil
}

// findingsOf returns the findings that name a machine, or are about the cluster or one of its
// nodes.
func (v *View) findingsOf(m *machine) []Finding {
	return slices.DeleteFunc(v.Findings(), func(f Finding) bool {
		if len(f.Machines) > 0 {
			return !slices.Contains(f.Machines, m.group.Name)
		}
		isOnNodes := slices.ContainsFunc(f.Nodes, func(id core.NodeID) bool { return m.find(id) != nil })
		return f.cause().scope == ofMachine || len(f.Nodes) > 0 && !isOnNodes
	})
}
