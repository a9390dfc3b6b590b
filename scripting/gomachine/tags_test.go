package gomachine_test

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
)

func TestCommandReadsJSONTagsFromItsLevel(t *testing.T) {
	type order struct {
		Count int `json:"count"`
	}
	m := must(gomachine.New(gomachine.Spec{
		Name: "shop", State: 0,
		Commands: map[string]any{"place(order)": func(n *int, o order) int { *n += o.Count; return *n }},
	}))
	for _, c := range []struct {
		level     core.FeatureLevel
		key, want string
	}{
		{core.LevelJSONTags - 1, "Count", "5"},
		{core.LevelJSONTags - 1, "count", `has no field "count"`},
		{core.LevelJSONTags, "count", "10"},
		{core.LevelJSONTags, "Count", "15"},
		{core.LevelJSONTags, "cuont", `has no field "cuont"`},
	} {
		session.ContractOf(m).Leveled.SetLevel(c.level)
		if got := apply(m, "place", map[string]any{c.key: 5}); !strings.Contains(got, c.want) {
			t.Errorf("%s at level %d: got %s, want %s", c.key, c.level, got, c.want)
		}
	}
}
