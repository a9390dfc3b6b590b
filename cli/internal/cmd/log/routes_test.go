package log

import (
	"testing"

	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

func TestRouteIsShownWithoutPathAndBody(t *testing.T) {
	r, _ := reserved.NewRouteSpec("POST /hooks/{key}", "pay", nil)
	table, _ := reserved.NewRouteTable([]*reserved.RouteSpec{r})
	m, _, _ := table.Match("POST", "/hooks/secret")
	const want = "@route POST /hooks/{key} webhook=pay id=evt_1 (a body of 4 bytes)"
	for _, body := range []string{"text", "\xff\xfe\x00\x01"} {
		data := m.Encode(reserved.RouteRequest{Body: []byte(body), Delivery: "evt_1"})
		if got := describe(data); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
