package diagnose

var causeClaimed = declareCause(cause{
	name: "claimed", severity: Warning, subject: subjectDamage,
	page: "docs/operate/recover.md#split-brain-two-histories",
	meaning: "A node is a cluster of its own, while nodes of another history count it as their " +
		"member.",
})

// claimedNodes detects a node that is a cluster of its own, although others count it as a member.
// If those are asked too, wrongCluster reports it.
func claimedNodes(v *View) (list []Finding) {
	for _, r := range v.answered() {
		if by := r.Node.Status.ClaimedBy; len(by) > 0 && len(v.all()) == 1 {
			f := r.finding(Warning, causeClaimed, "node %d is a cluster of its own, but another cluster "+
				"counts it as a member: that cluster lacks the writes that node %[1]d acknowledges", r.ID)
			f.saw("node %d has connected with another history", by[0])
			f.advise(do(actAskThere, "run tidelock cluster why with the endpoints of this node and of "+
				"all nodes of that cluster: it then says what each holds, and how to keep either"))
			list = append(list, f)
		}
	}
	return list
}
