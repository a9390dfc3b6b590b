package diagnose

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// VoterSet is a set of voters that needs a majority. A joint membership has two.
type VoterSet []*Replica

// Majority returns the number of voters that have to agree.
func (h VoterSet) Majority() int { return min(len(h), len(h)/2+1) }

// voterSets yields the sets of voters that each need a majority, with the name of a member.
func (v *View) voterSets() iter.Seq2[string, VoterSet] {
	return func(yield func(string, VoterSet) bool) {
		if len(v.Voters) > 0 && len(v.Outgoing) == 0 {
			yield("voter", v.Voters)
		} else if len(v.Voters) > 0 && yield("new voter", v.Voters) {
			yield("old voter", v.Outgoing)
		}
	}
}

// isVoter reports whether a replica is in one of the voter sets.
func (r *Replica) isVoter() bool {
	return r.Member != nil && (r.Member.Role == "voter" || r.Member.Outgoing)
}

// Answers reports whether a voter counts towards a majority: it answers the leader, and its vote
// counts. Without a leader, Answers reports whether it answers this client.
func (v *View) Answers(r *Replica) bool {
	switch {
	case v.Leader == nil:
		return r.Group != nil
	case r == v.Leader:
		return true
	}
	return r.Member != nil && r.Member.Alive && r.Member.Place == "" && !r.differs()
}

// partition separates the voters that answer from the others.
func (v *View) partition(h VoterSet) (there, away VoterSet) {
	for _, r := range h {
		if v.Answers(r) {
			there = append(there, r)
		} else {
			away = append(away, r)
		}
	}
	return there, away
}

// Summary returns a line with the numbers of voters and of tolerated failures.
func (v *View) Summary() string {
	if v.RemoteLeader != nil && v.witness != nil {
		return quote.Sprintf("%s, as %s sees it", v.witness.Headline, v.witnessAt)
	}
	return v.ownSummary() + v.machineSummary()
}

// ownSummary is Summary for the default group.
func (v *View) ownSummary() string {
	if len(v.Voters) == 0 && v.gateway() != nil {
		return "only a gateway answers, and it reaches no leader"
	}
	if v.isForming() {
		return fmt.Sprintf("the cluster is forming, with %d of %d voters: nothing is served yet",
			len(v.Voters), foundingVoters)
	}
	if v.waitsFor(core.WaitsForData) && len(v.answered()) == 0 {
		return waitCount(len(v.waiting)) + ", and no member answers yet"
	}
	if len(v.waiting) > 0 && len(v.answered()) == 0 {
		return waitCount(len(v.waiting)) + " without data, and no member answers"
	}
	if v.isBlind() && len(v.Voters) == 0 {
		return "the nodes cannot be asked: state unknown"
	}
	if v.isBlind() {
		return fmt.Sprintf("%s, no leader among the nodes that can be asked: state unknown",
			english.Plural(len(v.Voters), "voter", ""))
	}
	if len(v.Voters) == 0 {
		return v.withoutMembers()
	}
	if v.RemoteLeader != nil {
		return fmt.Sprintf("%s, led by node %d, which is unreachable from here",
			english.Plural(len(v.Voters), "voter", ""), v.RemoteLeader.ID)
	}
	text := v.describeVoters()
	switch spare := v.Tolerance(); {
	case v.Leader == nil:
		text += ", no leader: nothing can be committed"
		if len(v.silent()) > 0 {
			text += " here" // the nodes that do not answer may have a majority
		}
	case spare < 0:
		text += ": nothing can be committed"
	default:
		text += ", tolerates " + english.Plural(spare, "failure", "")
	}
	learners, w := 0, v.withoutDeparted()
	for _, r := range w.Replicas {
		if r.Member != nil && !r.isVoter() && r.Member.Role != "outgoing" {
			learners++
		}
	}
	if learners > 0 {
		text += "; " + english.Plural(learners, "learner", "")
	}
	if len(w.gone) > 0 {
		text += "; " + english.Plural(len(w.gone), "silent learner", "")
	}
	return text
}

// withoutMembers is ownSummary if no answer names a voter.
func (v *View) withoutMembers() string {
	var list []string
	for _, n := range v.Nodes {
		if n.Status != nil {
			return "the nodes that answer have not joined a cluster yet"
		}
		list = append(list, n.Endpoint)
	}
	return "no node answers at " + english.WordSeries(quote.Each(list), "and")
}

// reachable returns words such as "only 1 of 3 voters is reachable".
func reachable(n, of int, what string) string {
	switch n {
	case 0:
		return "no " + what + " is reachable"
	case 1:
		return fmt.Sprintf("only 1 of %s is reachable", english.Plural(of, what, ""))
	}
	return fmt.Sprintf("only %d of %s are reachable", n, english.Plural(of, what, ""))
}

// describeVoters says how many voters there are, and how many of them answer.
func (v *View) describeVoters() string {
	if len(v.Outgoing) > 0 {
		return fmt.Sprintf("the voters are changing from %s to %s",
			v.describeSet(v.Outgoing), v.describeSet(v.Voters))
	}
	text := english.Plural(len(v.Voters), "voter", "")
	if there, away := v.partition(v.Voters); len(away) > 0 {
		if len(there) == 1 {
			text += ", only 1 answers"
		} else {
			text += fmt.Sprintf(", %d answer", len(there))
		}
		if v.Leader != nil && len(there) < v.Voters.Majority() {
			text += fmt.Sprintf(" but %d are needed", v.Voters.Majority())
		} else if v.Leader != nil && slices.ContainsFunc(away, isCutOff) {
			text += " the leader"
		}
	}
	return text
}

// describeSet lists a set of voters, and names those that do not answer.
func (v *View) describeSet(h VoterSet) string {
	text := strings.Join(quote.Each(ids(h)), ",")
	if _, away := v.partition(h); len(away) > 0 {
		text += fmt.Sprintf(" (no answer from %s)", strings.Join(quote.Each(ids(away)), ","))
	}
	return text
}

// isCutOff reports whether a member answers this client, but not its leader.
func isCutOff(r *Replica) bool { return r.Group != nil && !r.Member.Alive }

var causeNobodyAnswers = declareCause(cause{
	name: "nobody_answers", severity: Error, subject: subjectNodes,
	page:    "docs/operate/troubleshoot.md#by-symptom",
	meaning: "No endpoint answers.",
})

func nobodyAnswers(v *View) []Finding {
	if len(v.answered())+len(v.Foreign)+len(v.refusers())+len(v.waiting) > 0 || v.gateway() != nil ||
		slices.ContainsFunc(v.Replicas, (*Replica).hasNotStarted) {
		return nil
	}
	f := finding(Error, causeNobodyAnswers, v.Replicas, "no node answers here")
	for _, n := range v.Nodes {
		f.saw("%s: %s", n.Endpoint, n.reason())
		if n.mayBeForPeers() {
			f.Text = "no node answers here, and " + peerPortHint
		}
	}
	f.adviseToAskAll()
	f.advise(do(actStart, "start the nodes as before, on the same data directories"))
	f.adviseIf(persists(), do(actFixNetwork, "let this host reach their client ports"))
	return []Finding{f}
}

var causeNoQuorum = declareCause(cause{
	name: "no_quorum", severity: Error, subject: subjectNodes,
	page:         "docs/operate/recover.md#lost-quorum",
	needsCluster: true,
	scope:        ofMachine,
	meaning:      "No majority answers.",
})

func noQuorum(v *View) []Finding {
	var lacks []string
	away := map[*Replica]bool{}
	for what, h := range v.voterSets() {
		there, missing := v.partition(h)
		if v.Leader == nil { // those that could not be asked may count
			missing = slices.DeleteFunc(missing, v.mayRun)
		}
		if len(h)-len(missing) >= h.Majority() {
			continue
		}
		lacks = append(lacks, fmt.Sprintf("%s, and a write needs %d",
			reachable(len(there), len(h), what), h.Majority()))
		for _, r := range missing {
			away[r] = true
		}
	}
	if lacks == nil || v.RemoteLeader != nil {
		return nil
	}
	f := finding(Error, causeNoQuorum, v.sorted(away), "%s", strings.Join(lacks, "; "))
	for _, r := range v.sorted(away) {
		f.saw("%s", v.describeAbsence(r))
	}
	stopped := slices.DeleteFunc(v.sorted(away), func(r *Replica) bool {
		return r.Member.Alive || v.foreign(r.ID) != nil || r.Node.waits()
	})
	if len(stopped) > 0 {
		f.advise(start(ids(stopped)...))
	} else if len(v.waiting) > 0 {
		f.adviseIf(when(ifChosen, nil, "the waiting nodes were members"), mountVolumes())
	}
	if v.waitsFor(core.WaitsForData) || slices.ContainsFunc(v.sorted(away), func(r *Replica) bool {
		return r.Group != nil || v.foreign(r.ID) != nil
	}) {
		f.advise(seeOthers()) // the disk of a missing voter exists, or may have just appeared
	} else {
		newAdviser(v, &f).adviseToRecover()
	}
	return []Finding{f}
}

// sorted returns the replicas of a set, ascending by id.
func (v *View) sorted(set map[*Replica]bool) []*Replica {
	return slices.DeleteFunc(slices.Clone(v.Replicas), func(r *Replica) bool { return !set[r] })
}

// describeAbsence describes why a member does not count towards a majority.
func (v *View) describeAbsence(r *Replica) string {
	stray := v.foreign(r.ID)
	switch {
	case stray != nil:
		return fmt.Sprintf("node %d answers at %s, but belongs to another cluster or history",
			r.ID, stray.Endpoint)
	case r.Node.hasNewData():
		return fmt.Sprintf("node %d waits at %s, whose data path has changed", r.ID, r.Node.Endpoint)
	case r.Node.waits():
		return fmt.Sprintf("node %d has no data: it waits at %s", r.ID, r.Node.Endpoint)
	case r.Member.Alive:
		return fmt.Sprintf("node %d answers its leader, but its vote does not count: it has a new "+
			"disk, or other entries", r.ID)
	case v.isDisplaced(r):
		return v.describeDisplaced(r)
	}
	text := fmt.Sprintf("node %d (%s) does not answer", r.ID, r.Member.Addr)
	if ago := v.silenceOf(r.ID); ago > silence {
		text = fmt.Sprintf("node %d (%s) has not answered for %v", r.ID, r.Member.Addr,
			ago.Round(time.Second))
	}
	for _, o := range v.Replicas {
		if e := o.sendErrorTo(r); e.text != "" {
			return text + ": " + e.reason()
		}
	}
	switch {
	case r.Node == nil:
		return text + fmt.Sprintf("; its client address is unknown (--endpoints %d=HOST:PORT)", r.ID)
	case r.Node.Err != nil:
		return text + ": " + r.Node.reason()
	}
	return text + "; it runs, but its leader does not hear it"
}

// silenceOf returns how long ago a node that answers has last heard another, or zero if none has.
func (v *View) silenceOf(id core.NodeID) (least time.Duration) {
	for _, r := range v.answered() {
		ago, ever := r.Heard(id)
		if isLatest := least == 0 || ago < least; ever && isLatest {
			least = ago
		}
	}
	return least
}

var causeNoLeader = declareCause(cause{
	name: "no_leader", severity: Error, subject: subjectNodes,
	page:           "docs/operate/troubleshoot.md#by-symptom",
	needsCluster:   true,
	isSymptom:      true,
	sparesReplicas: true,
	meaning:        "A majority answers, but has no leader.",
})

func noLeader(v *View) []Finding {
	if v.Leader != nil || v.RemoteLeader != nil || len(v.Voters) == 0 || v.isBlind() ||
		len(noQuorum(v)) > 0 || len(notCounted(v)) > 0 || v.lacksLeaderByReplay() {
		return nil
	}
	voters := slices.DeleteFunc(slices.Clone(v.Replicas), func(r *Replica) bool {
		return !r.isVoter()
	})
	f := finding(Error, causeNoLeader, voters, "there is no leader, although a majority is "+
		"reachable: an election is under way, or none succeeds")
	for _, r := range voters {
		if r.Group != nil {
			f.saw("node %d: %s in term %d, last entry %d%s", r.ID, r.Group.Role, r.Group.Term,
				r.Group.LastIndex, reasonOf(r))
		}
	}
	f.advise(askAgain("in a second"))
	if !slices.ContainsFunc(voters, func(r *Replica) bool {
		return r.Group != nil && r.Group.LastIndex > 0
	}) {
		f.advise(do(actStart, "the nodes that answer have empty logs: start the nodes that have the "+
			"data").at(ids(v.silent())...))
		f.adviseLoss(disksLost(f.Nodes...), Loss{}, restoreCluster())
	}
	return []Finding{f}
}
