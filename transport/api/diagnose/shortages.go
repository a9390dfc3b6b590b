package diagnose

import "slices"

// shortage is a machine that cannot elect a leader without some replicas.
type shortage struct {
	*machine
	away []*Replica
}

// adviseOnMachines is adviseOnMachine for the first of some machines. If several can be recovered
// together, one remedy with a pattern replaces their own recoveries.
func (a adviser) adviseOnMachines(all []shortage) {
	f, loses := a.finding, a.recoverableTogether(all)
	var own Finding
	advised := map[bool]int{} // by whether the pattern recovers the machine
	for _, s := range all {
		isRecovered := slices.Contains(loses.Machines, s.group.Name)
		if advised[isRecovered]++; advised[isRecovered] <= maxAdvised {
			newAdviser(a.view, &own).adviseOnMachine(s.machine, s.away)
		}
	}
	f.Evidence = append(f.Evidence, own.Evidence...)
	for _, r := range own.Remedies {
		if loses.Machines != nil && isRecovery(r) {
			r = Remedy{If: disksLost(loses.Nodes...), Loses: &loses, Steps: []Step{
				run("raft-client cluster recover --on-machine %s --plan", patternFor(loses.Machines)).
					as(actPlan),
			}}
		}
		f.Advise(r)
	}
}

// recoverableTogether returns what the recovery of several machines by one command gives up. It
// returns nothing if a machine with data needs other steps first, because a pattern may match that
// machine too.
func (a adviser) recoverableTogether(all []shortage) (loses Loss) {
	for _, s := range all {
		if !slices.ContainsFunc(s.Replicas, (*Replica).hasData) {
			continue
		}
		var own Finding
		newAdviser(a.view, &own).adviseOnMachine(s.machine, s.away)
		if !slices.ContainsFunc(own.Remedies, isRecovery) {
			return Loss{}
		}
		loses = Loss{append(loses.Machines, s.group.Name), union(loses.Nodes, ids(s.away)...)}
	}
	if len(loses.Machines) < 2 {
		return Loss{}
	}
	return loses
}

// isRecovery reports whether the only step of a remedy is a recovery.
func isRecovery(r Remedy) bool { return len(r.Steps) == 1 && r.Steps[0].Act == actPlan }
