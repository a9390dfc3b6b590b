// Package rostersim simulates clusters whose members plugins/server/internal/members/roster
// manages, with its default times. Each node runs a node.Handler on a disk in memory. A model of
// discovery supplies the roster with surveys that may be outdated, and submits its changes,
// sometimes late.
//
// A seed forms a cluster under faults, lets it rest, and may then kill a voter beside a spare.
// Half of the seeds shorten the day after which a silent learner is removed; see leave.go. The
// rules are in check.go and rest.go. Real discovery runs in cli/internal/lab/whole.
//
// Read next: run.go, agent.go, and cli/internal/lab/README.md.
package rostersim
