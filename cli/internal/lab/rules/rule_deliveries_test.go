package rules

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestDeliveryRulesReject(t *testing.T) {
	for want, spoil := range map[string]func(*DeliveryHistory){
		"":                           func(*DeliveryHistory) {},
		"node 2, and was applied 2":  func(h *DeliveryHistory) { h.Applied["a"] = 2 },
		"node 1, and was applied 0":  func(h *DeliveryHistory) { h.Applied["a"] = 0 },
		"refused has got 503":        func(h *DeliveryHistory) { h.Applied["refused"] = 1 },
		"unknown has got 504":        func(h *DeliveryHistory) { h.Applied["unknown"] = 2 },
		"late is late, has got 401":  func(h *DeliveryHistory) { h.Applied["late"] = 1 },
		"late is late, has got 200":  func(h *DeliveryHistory) { h.Posts[4].Status = 200 },
		`a GET of a has got 200 "0"`: func(h *DeliveryHistory) { h.Looks[0].Text = "0" },
		"refused has got 404":        func(h *DeliveryHistory) { h.Posts[2].Status = 404 },
		"a has got 422":              func(h *DeliveryHistory) { h.FirstLevel = core.LevelRouteKeys },
	} {
		h := DeliveryHistory{
			History: &History{Periods: []Period{{Truth: Truth{IsVague: true}}}},
			Posts: []Post{
				{Visit: Visit{At: 1, Status: 200}, Kind: Genuine, Mark: "a"},
				{Visit: Visit{At: 2, Status: 200}, Kind: Genuine, Mark: "a"},
				{Visit: Visit{At: 1, Status: 503}, Kind: Genuine, Mark: "refused"},
				{Visit: Visit{At: 1, Status: 504}, Kind: Plain, Mark: "unknown"},
				{Visit: Visit{At: 1, Status: 401}, Kind: Late, Mark: "late"},
				{Visit: Visit{At: 1, Status: 422, Text: `{"code":"key_reused"}`}, Kind: Plain, Mark: "a"},
			},
			Looks:   []Look{{Visit{At: 3, Status: 200, Text: "1"}, "a"}},
			Applied: map[string]int{"a": 1, "unknown": 1},

			FirstLevel: core.LevelRouteKeys - 1,
		}
		spoil(&h)
		var got string
		for _, v := range h.Check() {
			got += strings.Join(v.Violations, "\n")
		}
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
