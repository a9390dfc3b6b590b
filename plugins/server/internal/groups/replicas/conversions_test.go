package replicas

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/engine"
)

func TestRepeatedSizeLimitNeverUndoesAnother(t *testing.T) {
	const term = 5
	ofOperator := access.Stamp{Content: access.OfSizeLimit, User: "root"}.Append(nil)
	noLimit := access.Stamp{Content: access.OfNothing, User: "root"}.Append(nil)
	for _, c := range []struct {
		name       string
		between    []byte // a request since step 1
		term       core.Term
		isAdmitted bool
	}{
		{"another request", noLimit, term, true},
		{"another limit", ofOperator, term, false},
		{"another term", noLimit, term + 2, false},
	} {
		r := new(Replica)
		admits := func(data []byte, term core.Term) bool {
			q := engine.Proposal{Kind: core.RequestStamped, Data: data, Term: term}
			return r.AdmitSizeLimit(&q, access.NewState().Policy) == nil
		}
		r.resumption.term.Store(term)
		if !admits(c.between, term) {
			t.Errorf("%s: the request of an operator is refused", c.name)
		}
		if got := admits(r.repeatedLimit(1<<20), c.term); got != c.isAdmitted {
			t.Errorf("%s: the repeated limit is admitted: got %t, want %t", c.name, got, c.isAdmitted)
		}
	}
}
