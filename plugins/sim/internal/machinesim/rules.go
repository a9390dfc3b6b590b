package machinesim

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// rule names a property that the simulator checks.
type rule string

// The rules.
const (
	// ledger.go
	ruleLeaders rule = "leaders" // A group has at most one leader in a term.
	ruleEntries rule = "entries" // Replicas commit equal entries at each index.
	ruleBegun   rule = "begun"   // A group is begun once.
	ruleDisks   rule = "disks"   // A disk id belongs to one replica, and ends with its log.
	ruleNeeded  rule = "needed"  // Unless its group is dropped, no replica with a vote is deleted.
	ruleEpochs  rule = "epochs"  // The epoch of the committed membership never decreases.

	// truth.go
	ruleMoves    rule = "moves"    // A node takes part in one planned move at a time.
	ruleStrength rule = "strength" // A planned move never leaves a group with fewer voters.

	// clients.go
	ruleWrites  rule = "writes"  // An acknowledged write is kept, once, until an operator drops it.
	ruleDropped rule = "dropped" // No request is carried out that began after its drop returned.
	ruleRevoked rule = "revoked" // No request is carried out that began after its revocation returned.

	// rest.go
	ruleRest rule = "rest" // After healing all operations end, and replicas equal the directory.

	// host.go
	ruleRuns rule = "runs" // A node starts with what a crash has left, and never stops by itself.
)

// violation is the violation of a rule.
type violation struct {
	rule rule
	what string
	at   core.Instant
}

func (v *violation) Error() string {
	return fmt.Sprintf("%s violated at %.3f s: %s", v.rule, float64(v.at)/1e9, v.what)
}

// fail reports the violation of a rule. Later violations are ignored.
func (w *world) fail(r rule, format string, args ...any) {
	if w.violation == nil {
		w.violation = &violation{r, fmt.Sprintf(format, args...), w.now}
		w.logf("%v", w.violation)
	}
}

// must reports an error of the production code that no fault explains.
func (w *world) must(err error) {
	if err != nil {
		w.fail(ruleRuns, "%v", err)
	}
}
