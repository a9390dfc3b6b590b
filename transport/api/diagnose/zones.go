package diagnose

import (
	"cmp"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core/quote"
)

// This file has the zones of the voters in a cluster with discovery.

// minZones is the least number of zones over which voters can outlive the loss of one.
const minZones = 3

// zone returns the zone of a node with discovery. It is empty if the node has none, or is silent.
func (r *Replica) zone() string {
	if d := r.Node.discovery(); d != nil {
		return d.Zone
	}
	return ""
}

// inZone returns the nodes in a zone. A node without a zone is in none.
func inZone(nodes []*Replica, zone string) []*Replica {
	return slices.DeleteFunc(slices.Clone(nodes), func(r *Replica) bool {
		return zone == "" || r.zone() != zone
	})
}

// zonesOf returns the zones of some nodes, ascending.
func zonesOf(nodes []*Replica) (zones []string) {
	for _, r := range nodes {
		if r.zone() != "" {
			zones = append(zones, r.zone())
		}
	}
	slices.Sort(zones)
	return slices.Compact(zones)
}

// neededZone returns the fullest zone if the other voters are no majority, or an empty string.
func neededZone(voters []*Replica) (fullest string) {
	for _, zone := range zonesOf(voters) {
		if len(inZone(voters, zone)) > len(inZone(voters, fullest)) {
			fullest = zone
		}
	}
	if 2*len(inZone(voters, fullest)) < len(voters) {
		return ""
	}
	return fullest
}

// hasRoom reports whether some voters and a further one in a zone outlive the loss of that zone.
func hasRoom(voters []*Replica, zone string) bool {
	return 2*(len(inZone(voters, zone))+1) < len(voters)+1
}

// votersWithout returns all voters but one.
func (v *View) votersWithout(r *Replica) []*Replica {
	return slices.DeleteFunc(slices.Clone(v.Voters), func(o *Replica) bool { return o == r })
}

// presentZones returns the zones of the voters and the spares.
func (v *View) presentZones() []string { return zonesOf(slices.Concat(v.Voters, v.spares())) }

// formerZones returns the zones over which members remember the voters.
func (v *View) formerZones() (zones []string) {
	for _, r := range v.answeringMembers() {
		if d := r.Node.discovery(); d != nil {
			zones = append(zones, d.SpreadOver...)
		}
	}
	return zones
}

// spannedZones returns the present and the former zones, ascending. It returns nil if they are too
// few for the cluster to be meant to outlive one.
func (v *View) spannedZones() []string {
	zones := append(v.presentZones(), v.formerZones()...)
	slices.Sort(zones)
	if zones = slices.Compact(zones); len(zones) < minZones {
		return nil
	}
	return zones
}

// startNewBeside returns the act of adding a node in a zone that has room beside some voters.
func (v *View) startNewBeside(voters []*Replica) Step {
	zones := slices.DeleteFunc(v.spannedZones(), func(z string) bool { return !hasRoom(voters, z) })
	step := startNew()
	if len(zones) > 0 {
		step.Text += quote.Sprintf("; choose a host in zone %s, or in a new zone",
			strings.Join(zones, " or "))
	}
	return step
}

// sparesFor returns the spares that may take the vote of a silent voter.
func (v *View) sparesFor(voter *Replica) []*Replica {
	if v.spannedZones() == nil || len(v.Voters)%2 == 0 {
		return v.spares()
	}
	staying, successor := v.votersWithout(voter), v.Leader.Node.discovery().Successors[voter.ID]
	return slices.DeleteFunc(v.spares(), func(r *Replica) bool {
		return r.ID != successor && !hasRoom(staying, r.zone())
	})
}

var causeZoneNeeded = declareCause(cause{
	name: "zone_needed", severity: Warning, subject: subjectHealing,
	page: "docs/operate/nodes.md#zones",
	meaning: "The loss of one zone would cost the majority, although the cluster has or had three " +
		"zones.",
})

// neededZones detects a cluster that has or had enough zones to outlive one, and does not.
func neededZones(v *View) []Finding {
	zone := neededZone(v.Voters)
	isGrowing := len(v.Voters) < foundingVoters && v.formerZones() == nil
	if zone == "" || v.spannedZones() == nil || isGrowing || len(v.Voters) == 1 {
		return nil
	}
	crowd := inZone(v.Voters, zone)
	f := finding(Warning, causeZoneNeeded, crowd, "the cluster stops if zone %s fails", zone)
	f.saw("it has %s, and the other voters are no majority of the %d", names(crowd), len(v.Voters))
	if _, away := v.partition(v.Voters); len(away) > 0 {
		f.advise(seeOthers())
		return []Finding{f}
	}
	f.advise(v.spreadSteps(crowd)...)
	if len(v.presentZones()) < minZones {
		f.saw("the members remember voters in the zones %s",
			english.WordSeries(quote.Each(v.spannedZones()), "and"))
		f.adviseIf(when(ifChosen, nil, "the cluster need not outlive a zone"), do(actReconfigure,
			"restart the nodes one at a time, with the same settings, so that they forget those zones").
			at(ids(v.answeringMembers())...))
	}
	return []Finding{f}
}

// spreadSteps returns the steps that give a vote to another zone than that of the crowd. An odd
// number of voters stays the same, and a new node beside them stays a spare.
func (v *View) spreadSteps(crowd []*Replica) []Step {
	leaving := crowd[len(crowd)-1]
	if leaving == v.Leader {
		leaving = crowd[0]
	}
	staying, isOdd := []*Replica(v.Voters), len(v.Voters)%2 == 1
	if isOdd {
		staying = v.votersWithout(leaving)
	}
	spares := slices.DeleteFunc(v.spares(), func(r *Replica) bool {
		return r.zone() == "" || !hasRoom(staying, r.zone())
	})
	if len(spares) > 0 {
		spare := slices.MinFunc(spares, func(a, b *Replica) int {
			return cmp.Compare(len(inZone(staying, a.zone())), len(inZone(staying, b.zone())))
		})
		promote := run("tidelock cluster promote %d", spare.ID).
			saying("give a vote to the spare in zone %s", spare.zone())
		if !isOdd {
			return []Step{promote}
		}
		return []Step{promote, do(actWait, "wait until it is a voter"),
			run("tidelock cluster demote %d", leaving.ID).
				saying("take a vote from zone %s", leaving.zone())}
	}
	return []Step{v.startNewBeside(staying), askAgain("once it has joined")}
}
