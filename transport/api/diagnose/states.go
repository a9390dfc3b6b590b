package diagnose

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
)

var causeQuarantined = declareCause(cause{
	name: "quarantined", severity: Error, subject: subjectDamage,
	page:  "docs/operate/troubleshoot.md#states-that-differ",
	scope: ofMachine, mergeKey: byNodes, sparesReplicas: true,
	meaning: "A node's state differs from the majority's.",
})

func quarantined(v *View, r *Replica) *Finding {
	q := r.Group.Quarantined
	if q == nil || v.isForked(r) { // a resync would keep its log
		return nil
	}
	if r.replayIs(core.ReplayDiffers) {
		return nil // see replayDiffers
	}
	f := r.finding(Error, causeQuarantined, "the state of node %d has diverged: it is in quarantine, "+
		"where it votes and stores entries but answers no queries", r.ID)
	f.saw("it differed at index %d; collections: %s", q.Index,
		cmp.Or(strings.Join(q.Collections, ", "), "not known"))
	own := r.Node.Status.Version
	isOtherBuild := func(o *Replica) bool { return sourceOf(o.Node.Status.Version) != sourceOf(own) }
	if slices.ContainsFunc(v.answered(), isOtherBuild) {
		f.saw("its binary has the version %q, and not all nodes have that", own)
		f.advise(do(actUpdate, "give all nodes the same build, or the states may differ again").at(r.ID))
	}
	newAdviser(v, &f).adviseToResync(nil, r)
	f.adviseIf(persists(), do(actFixHost, "test the memory of its host; if the cluster runs a "+
		"machine in Go, give all nodes the same build, and check it with tidelock plugins "+
		"verify --calls").at(r.ID))
	return &f
}

var causeDiverged = declareCause(cause{
	name: "diverged", severity: Error, subject: subjectDamage,
	page:  "docs/operate/troubleshoot.md#states-that-differ",
	scope: ofMachine, sparesReplicas: true,
	meaning: "States differ, and none has a majority.",
})

// diverged detects different states at the same index without a node in quarantine.
func diverged(v *View) []Finding {
	at := map[core.Index]*Replica{}
	for _, r := range v.answered() {
		g := r.Group
		if g.Quarantined != nil || g.Digest == 0 || g.AppliedIndex == 0 || v.isForked(r) {
			continue
		}
		other := at[g.AppliedIndex]
		at[g.AppliedIndex] = r
		if other == nil || other.Group.Digest == g.Digest {
			continue
		}
		f := finding(Error, causeDiverged, []*Replica{other, r}, "the states of nodes %d and %d differ",
			other.ID, r.ID)
		for _, o := range v.answered() {
			if o.Group.AppliedIndex == g.AppliedIndex && o.Group.Digest != 0 {
				f.saw("at index %d, node %d has the digest %d", g.AppliedIndex, o.ID, o.Group.Digest)
			}
		}
		f.saw("a node whose digest no other has is probably wrong; to check, run the same query on " +
			"each with --target ID --read stale")
		for _, wrong := range []*Replica{r, other} {
			newAdviser(v, &f).adviseToResync(when(ifChosen, []core.NodeID{wrong.ID}, "node %d is the "+
				"wrong one", wrong.ID), wrong)
		}
		return []Finding{f}
	}
	return nil
}

// settled returns the age of the newest entry. After a pause in writes, one missing entry makes a
// state appear old, so lagging also considers the age of the entry.
func (v *View) settled() time.Duration {
	now := v.newest.Node.Status.Time
	if v.Leader != nil {
		now = cmp.Or(v.Leader.Group.LogTime, now) // a node's own clock may be wrong
	}
	return time.Duration(now - v.newest.Group.AppliedTime)
}

// isOutdated reports whether a member does not support the feature level of the cluster. The leader
// sends no entries to such a node.
func (v *View) isOutdated(r *Replica) bool {
	if v.Leader == nil || r.Member == nil || !r.Member.Alive {
		return false
	}
	g := v.Leader.Group
	return g.Placed && r.Member.Disk == 0 ||
		g.FeatureLevel >= core.LevelNumbered && r.Member.FeatureLevel < g.FeatureLevel
}

func outdated(v *View, r *Replica) *Finding {
	if !v.isOutdated(r) {
		return nil
	}
	f := r.finding(Error, causeVersionSkew, "the binary of node %d is an earlier version, which "+
		"cannot participate in this cluster", r.ID)
	f.saw("it answers the leader, but does not support the feature level of the cluster")
	f.advise(update(r.ID))
	return &f
}

var causeLagging = declareCause(cause{
	name: "lagging", severity: Error, subject: subjectNodes,
	page:      "docs/operate/troubleshoot.md#slow-writes",
	isSymptom: true,
	scope:     ofMachine, mergeKey: byNodes, sparesReplicas: true,
	meaning: "A node is far behind the leader.",
})

// isBehind reports whether a replica lacks many entries, or has an old state.
func (v *View) isBehind(r *Replica) bool {
	entries, age, known := v.Lag(r)
	isOld := known && age >= oldState && (entries >= someEntries || v.settled() >= oldState)
	return entries >= manyEntries || isOld
}

func lagging(v *View, r *Replica) *Finding {
	if r.Member == nil || r.Group.Quarantined != nil || !v.isBehind(r) || v.isOutdated(r) ||
		r.differs() || r.Group.Stalled != "" {
		return nil
	}
	entries, age, known := v.Lag(r)
	f := r.finding(Error, causeLagging, "node %d lags: %s not applied there", r.ID,
		english.Plural(int(entries), "committed entry is", "committed entries are"))
	if known {
		f.saw("its state is %v older than the newest", age.Round(time.Millisecond))
	}
	f.saw("it has stored up to %d, knows %d to be committed, has applied %d; %d are committed",
		r.Group.LastIndex, r.Group.CommitIndex, r.Group.AppliedIndex, v.Commit)
	if r.Member.State != "" {
		f.saw("the leader is %s; entries up to %d are confirmed stored", r.Member.State, r.Member.Match)
	}
	if d := r.Node.Status.Disk; d != nil {
		f.saw("its recent writes take %d ms each", d.MeanMS)
	}
	if d := r.Node.Status.Disk; fitsNoSnapshot(d) { // a resync would need room too
		f.Text += ", because its disk " + orNoInodes(d, "is full")
		f.explainDisk(r.ID, d)
		f.advise(append(makeRoom(r.ID, d), do(actWait, "it catches up automatically"))...)
		return &f
	}
	if !v.isLed() { // no node sends it entries or a state
		f.advise(seeOthers())
		return &f
	}
	f.advise(do(actWait, "wait"), look("tidelock cluster status").saying("check that its LAG "+
		"falls"))
	switch _, away := v.partition(v.Voters); {
	case slices.ContainsFunc(away, func(o *Replica) bool { return o != r }): // r may be needed
		f.adviseIf(persists(), seeOthers())
	case entries < someEntries: // a new state would not be faster
		f.adviseIf(persists(), do(actFixHost, "check the log of node %d, and the disk and load of its "+
			"host", r.ID).at(r.ID))
	default:
		f.adviseIf(persists(), resync(r.ID, "--plan").as(actLook), resync(r.ID))
	}
	return &f
}

// laggingVoter leaves out the replicas that a move is filling.
func laggingVoter(v *View, r *Replica) *Finding {
	if !r.isVoter() {
		return nil
	}
	return lagging(v, r)
}

var causeNotPromoted = declareCause(cause{
	name: "not_promoted", severity: Warning, subject: subjectMembers,
	page:            "docs/operate/nodes.md#grow",
	needsCluster:    true,
	isSymptom:       true,
	explainsUnready: true,
	meaning:         "A new node has not caught up.",
})

func notPromoted(v *View, r *Replica) *Finding {
	if v.Leader == nil || r.Member == nil || r.Member.Role != "joining" || v.isOutdated(r) {
		return nil
	}
	f := r.finding(Warning, causeNotPromoted, "node %d is not a voter yet: it must catch up first",
		r.ID)
	f.saw("it is known to hold entries up to %d of %d", r.Member.Match, v.Commit)
	if r.Member.Alive {
		f.advise(askAgain("later"))
		f.adviseIf(persists(), run("tidelock cluster promote %d --force", r.ID))
	} else {
		f.saw("%s", v.describeAbsence(r))
		f.advise(start(r.ID).saying("start it with the flags of the others, and").
			with("--id %d --join %s", r.ID, v.join(r.ID)))
		f.adviseIf(hostsGone(r.ID), run("tidelock cluster remove %d", r.ID))
	}
	return &f
}

var causeChangePending = declareCause(cause{
	name: "change_pending", severity: Warning, subject: subjectMembers,
	page:         "docs/operate/troubleshoot.md#by-symptom",
	needsCluster: true,
	isSymptom:    true,
	meaning:      "A membership change is unfinished.",
})

// changePending detects a joint membership. The affected nodes are in one of the two voter sets.
func changePending(v *View) []Finding {
	var moving []*Replica
	for _, r := range v.Replicas {
		if m := r.Member; m != nil && (m.Role == "outgoing" ||
			len(v.Outgoing) > 0 && m.Role == "voter" && !m.Outgoing) {
			moving = append(moving, r)
		}
	}
	if moving == nil {
		return nil
	}
	f := finding(Warning, causeChangePending, moving, "a change of membership is under way: until "+
		"it completes, a write needs a majority of the old voters and one of the new")
	for what, h := range v.voterSets() {
		there, _ := v.partition(h)
		f.saw("%d of the %s (%s) answer, and %d are needed", len(there), english.Plural(len(h), what, ""),
			names(h), h.Majority())
	}
	f.advise(look("tidelock cluster members"), askAgain("later"))
	return []Finding{f}
}

var causeVersionSkew = declareCause(cause{
	name: "version_skew", severity: errorOrWarning, subject: subjectMembers,
	page: "docs/operate/upgrade.md",
	meaning: "The nodes run different releases. It is an error if a node is too old for the " +
		"cluster.",
})

func versionSkew(v *View) []Finding {
	seen := map[string][]*Replica{}
	for _, r := range v.answered() {
		version := r.Node.Status.Version
		for other := range seen {
			if sourceOf(other) == sourceOf(version) {
				version = other
			}
		}
		seen[version] = append(seen[version], r)
	}
	if len(seen) < 2 || besideOldMember(v) != nil {
		return nil
	}
	f := finding(Warning, causeVersionSkew, v.answered(), "nodes run %d versions of the "+
		"binary", len(seen))
	for _, version := range slices.Sorted(maps.Keys(seen)) {
		f.saw("%s: %s", version, names(seen[version]))
	}
	f.advise(do(actUpdate, "finish the upgrade, one node at a time: stop it, replace its binary, "+
		"and start it").at(f.Nodes...))
	return []Finding{f}
}

// commitDigits is the length of the shortest abbreviation of a commit.
const commitDigits = 7

// sourceOf returns what the versions of all builds of a commit have in common: the beginning of its
// hash, or else its tag. Make uses git describe (c1506ae, v1.0.0-3-gc1506ae), and go build uses a
// pseudo-version (v1.0.1-0.20260102030405-c1506aec0123). They disagree on what is dirty.
func sourceOf(version string) string {
	version = strings.TrimSuffix(strings.TrimSuffix(version, "-dirty"), "+dirty")
	hash := strings.TrimPrefix(version[strings.LastIndex(version, "-")+1:], "g")
	if len(hash) >= commitDigits && strings.Trim(hash, "0123456789abcdef") == "" {
		return hash[:commitDigits]
	}
	return strings.Trim(version, "()")
}

var causeScriptMismatch = declareCause(cause{
	name: "script_mismatch", severity: Warning, subject: subjectScripts,
	page:    "docs/scripts/change.md#pushing-a-version",
	scope:   ofMachine,
	meaning: "A node's `--script` is not the script in the log, nor an earlier version of it.",
})

func scriptMismatch(v *View, r *Replica) *Finding {
	s := r.Node.Status.Script
	if s == nil {
		return nil
	}
	f := r.finding(Warning, causeScriptMismatch, "node %d was started with a script that is not the "+
		"one in the log", r.ID)
	f.saw("runs %s, the file is %s", s.Runs, s.Local)
	f.adviseIf(when(ifChosen, nil, "the file is the newer one"),
		look("tidelock script check FILE"),
		run("tidelock script push FILE"))
	f.advise(do(actReconfigure, "restart node %d without --script", r.ID).at(r.ID))
	return &f
}

var causeRemoved = declareCause(cause{
	name: "removed", severity: Warning, subject: subjectMembers,
	page:            "docs/operate/nodes.md#shrink",
	explainsUnready: true,
	meaning:         "A removed node still runs.",
})

func removed(v *View, r *Replica) *Finding {
	f := r.finding(Warning, causeRemoved, "node %d was removed, but is still running", r.ID)
	if r.Node.discovery() != nil {
		f.Text += "; stop it, and its service too: at its next start, it joins under a new id"
	}
	switch g := r.Group; {
	case g == nil && r.Node.isIn(core.DiscoveryRemoved):
		f.saw("its own status reports this")
		f.advise(retire(r.ID))
		return &f
	case g == nil:
		return nil
	case g.Role == "removed" || r.Node.isIn(core.DiscoveryRemoved):
		f.saw("its own status says so; it is not counted")
	case v.Leader != nil && r.Member == nil && g.Leader == 0 && g.LastIndex > 0 &&
		slices.ContainsFunc(g.Members, func(m core.MemberStatus) bool { return m.ID == r.ID }):
		f.saw("it is not in the leader's membership, and has not learned that yet")
	default:
		return nil
	}
	newAdviser(v, &f).adviseOnRemoved(r)
	return &f
}
