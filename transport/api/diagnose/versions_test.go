package diagnose

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

const (
	shop1, shop2 = "shop v1 sha256:11", "shop v2 sha256:22"
	day          = 24 * time.Hour
)

// fleetOf returns a cluster whose machines have run shop1 for a day. Each is NAME or NAME=LIKE.
func fleetOf(machines string) *hosting {
	list := strings.Fields(machines)
	h := hostingOf(len(list))
	for i, g := range h.Directory.Groups {
		g.Name, g.Like, _ = strings.Cut(list[i], "=")
		h.run(i, shop1, day)
	}
	return h
}

// run gives all replicas of a machine a script.
func (h *hosting) run(machine int, script string, age time.Duration) {
	for _, n := range h.Nodes {
		r := h.replica(machine, n.Node)
		r.Machine, r.ScriptAgeMS = script, age.Milliseconds()
	}
}

func TestVersionsDifferOnlyInAFleetAndForLong(t *testing.T) {
	const five, push = "t-1 t-2 t-3 t-9 t-10", "tidelock script push FILE --on-machine "
	pushed := func(h *hosting) { h.run(0, shop2, time.Hour) }
	for name, c := range map[string]struct {
		machines string
		change   func(*hosting)
		want     []string // parts of the only finding; nil: there is none
	}{
		"one version": {five, func(*hosting) {}, nil},
		"a push has stopped": {five, pushed, []string{
			"5 machines have run different versions of the script shop for at least 1h0m0s",
			shop2 + " runs on machine t-1", shop1 + " runs on 4 machines (t-2, t-3, t-9, t-10)",
			"[with version 2 in FILE: " + push + "'t-*'] [t-10 t-2 t-3 t-9]"}},
		"a push is under way": {five, func(h *hosting) { h.run(0, shop2, mixedFor-time.Second) }, nil},
		"a rollback is under way": {five, func(h *hosting) {
			h.run(0, "shop v0 sha256:00", time.Minute)
		}, nil},
		"two nodes have restarted": {five, func(h *hosting) {
			pushed(h)
			h.replica(0, 1).ScriptAgeMS, h.replica(0, 2).ScriptAgeMS = 1, 1
		}, []string{"for at least 1h"}},
		"a replica lags behind a push": {five, func(h *hosting) {
			h.run(0, shop2, time.Minute)
			r := h.replica(0, 3)
			r.Machine, r.ScriptAgeMS, r.AppliedIndex = shop1, day.Milliseconds(), r.AppliedIndex-1
		}, nil},
		"earlier nodes report no age": {five, func(h *hosting) { h.run(0, shop2, 0) }, nil},
		"two sources": {five, func(h *hosting) { h.run(3, "shop v1 sha256:00", day) },
			[]string{"with a version above 1 in FILE: " + push + "'t-*'] [t-9]"}},
		"stages":             {"shop-test shop-stage shop-live shop", pushed, nil},
		"unrelated machines": {"locks flags cache jobs users", pushed, nil},
		"a copy":             {"copy-of-t-1 " + five, pushed, nil},
		"another script":     {five + " t-x", func(h *hosting) { h.run(5, "kv v4 sha256:44", day) }, nil},
		"a pattern would match another script": {five + " t-x", func(h *hosting) {
			pushed(h)
			h.run(5, "kv v4 sha256:44", day)
		}, []string{push + "t-10]"}},
		"numbers":                       {"r1 r2 r3 r4 r5", pushed, []string{push + "'r*']"}},
		"a pattern would match default": {"d1 d2 d3 d4 d5", pushed, []string{push + "d2]"}},
		"a template is left behind":     {"acme=model model", pushed, []string{push + "model] [model]"}},
		"a dropped template":            {"acme=model globex=model", pushed, []string{push + "globex]"}},
	} {
		h := fleetOf(c.machines)
		c.change(h)
		list, _ := adviceOn(h.view(), causeVersionsDiffer.name)
		if len(list) != min(len(c.want), 1) {
			t.Errorf("%s: got %+v", name, list)
			continue
		}
		for _, part := range c.want {
			f := list[0]
			if text := fmt.Sprint(f.Text, f.Evidence, f.Next, f.Machines); !strings.Contains(text, part) {
				t.Errorf("%s: got %s, want %s", name, text, part)
			}
		}
	}
}
