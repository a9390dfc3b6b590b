package main

const goneFile = "plugins/server/internal/groups/reconcile/silent.go"

// platform breaks the replacement of hosts by a platform, each for one checker of whole nodes.
var platform = []Mutant{
	{
		Name: "platform: a vote is exchanged after half the time",
		File: rosterPath + "roster.go", Parts: "healing", Rule: "patience",
		Old: "now-m.heard < r.config.ReplaceAfter {", New: "now-m.heard < r.config.ReplaceAfter/2 {",
	}, {
		Name: "platform: replicas move after half the time",
		File: goneFile, Parts: "healing", Rule: "moves",
		Old: "r.now-since >= r.config.ReplaceAfter", New: "r.now-since >= r.config.ReplaceAfter/2",
	}, {
		Name: "platform: replicas stay on a destroyed node",
		File: goneFile, Parts: "healing", Rule: "healed",
		Old: "return r.config.ReplaceAfter > 0", New: "return r.config.ReplaceAfter < 0",
	}, {
		Name: "platform: /safez ignores named machines",
		File: "transport/api/diagnose/safety.go", Parts: "healing", Rule: "safe",
		Old: "add(reason, m.group.Name)", New: "add(reason[:0], m.group.Name)",
	}, {
		Name: "platform: /safez takes the leader's word for a voter",
		File: "transport/api/diagnose/safety.go", Parts: "healing", Rule: "safe",
		Old: "v.toleranceBy(v.isSound) < 1", New: "v.Tolerance() < 1",
	}, {
		Name: "platform: a dead learner without replicas is an error",
		File: "transport/api/diagnose/departed.go", Parts: "healing", Rule: "healed",
		Old: "w.gone = v.departed()", New: "w.gone = v.departed()[:0]",
	}, {
		Name: "platform: a drop waits for dead learners",
		File: "core/directory/groups.go", Parts: "healing", Rule: "healed",
		Old: "if c.Exact {", New: "if false {",
	},
}
