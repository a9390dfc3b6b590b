package directory

import (
	"fmt"
	"strings"
	"testing"
)

func TestMachineKeepsItsTemplate(t *testing.T) {
	d := after(t, new(Directory), Change{Op: OpEnable})
	for _, id := range ids(1, 2, 3) {
		d = after(t, d, Change{Op: OpAnnounce, Node: id, Disk: 101})
	}
	again := creation(11, "shop")
	again.Group = 10
	d = after(t, d, creation(10, "shop", func(g *Group) { g.Like, g.Key = "template", "key" }),
		creation(20, "bank"), again, reportOf(11, 1, 1, 2, 3), creation(12, "shop", replacing(11)),
		reportOf(12, 1, 1, 2, 3))
	if g := d.Only("shop").Live("shop"); g.ID != 12 || g.Like != "template" || g.Key != "key" {
		t.Errorf("after a second beginning and a recovery: got %+v", g)
	}
	if only := d.Only("bank"); len(only.Groups) != 1 || only.Index != d.Index || only.Nodes != nil {
		t.Errorf("got %s, want only bank", Encode(only))
	}
}

func TestRequestsWithTemplatesAreChecked(t *testing.T) {
	for request, want := range map[string]string{
		`"provision","name":"a","like":"default","key":"k","max_size":0`: "<nil>",

		`"restore","name":"a","like":"b"`:                 "<nil>",
		`"deprovision","name":"a","group":7`:              "<nil>",
		`"provision","name":"a"`:                          "like must name",
		`"provision","name":"a","like":"a"`:               "its own template",
		`"provision","name":"a","like":"b*"`:              "like: the name",
		`"provision","name":"a","like":"b","replicas":-1`: "must be odd",
		`"deprovision","name":"default"`:                  "first machine",
		`"create","name":"a","like":"b"`:                  "takes no like",
		`"create","name":"a","key":"k"`:                   "takes no key",
		`"drop","name":"a","group":7`:                     "takes no group",
	} {
		_, err := DecodeRequest([]byte(`{"verb":` + request + `}`))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", request, err, want)
		}
	}
}
