package session

import (
	"reflect"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

type wrapper struct{ core.StateMachine }

func (w wrapper) Unwrap() core.StateMachine { return w.StateMachine }

// able has the abilities that a wrapper keeps, and some that get commands or queries.
type able interface {
	core.Itemizer
	core.Describer
	core.Placed
	core.Timed
	SetLevel(core.FeatureLevel)
	IsDigestCostly() bool

	core.Reader
	core.ClaimsApplier
	core.CommandLister
	Public
}

func TestNoCommandOrQueryBypassesAWrapper(t *testing.T) {
	var got []string
	for field, v := range reflect.ValueOf(*ContractOf(wrapper{wrapper{struct{ able }{}}})).Fields() {
		if !v.IsNil() {
			got = append(got, field.Name)
		}
	}
	want := []string{
		"Machine", "Leveled", "Placed", "Timed", "Digester", "Itemizer", "CostlyDigester", "Describer",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
