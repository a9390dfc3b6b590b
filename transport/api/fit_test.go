package api_test

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// lagging is a node whose own script may be older than that of its cluster.
type lagging struct {
	core.Service
	own, cluster core.Description
	asked        int
}

func (l *lagging) Describe() core.Description { return l.own }

func (l *lagging) Submit(requests []core.Request) {
	text, _ := json.Marshal(l.cluster)
	for _, r := range requests {
		l.asked++
		r.Caller.Replied(r.Token, core.Reply{Result: core.Result{Value: value.AppendString(nil, text)}})
	}
}

func TestFitAsksTheClusterOnlyIfItsNodeMayLag(t *testing.T) {
	const exact, plain = "\x91\x81\xa1a\xc0", "\x91\x90"
	in := func(n uint32) core.Description { return core.Description{Name: "m", Language: n} }
	for name, c := range map[string]struct {
		own, cluster core.Description
		level        core.ReadLevel
		want         string
		asked        int // in four calls, with a second after the third
	}{
		"newest":        {in(10), in(10), core.Linearizable, exact, 0},
		"older":         {in(9), in(9), core.Linearizable, plain, 2},
		"upgraded":      {in(9), in(10), core.Linearizable, exact, 4},
		"empty node":    {core.Description{}, in(10), core.Linearizable, exact, 4},
		"stale read":    {in(9), in(10), core.Stale, plain, 0},
		"machine in Go": {in(0), in(0), core.Linearizable, plain, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			node := &lagging{own: c.own, cluster: c.cluster}
			m := &api.Machine{Service: node}
			for _, pause := range []time.Duration{0, 0, 0, time.Second} {
				<-time.After(pause)
				got, err := m.Fit(t.Context(), &api.Options{Level: c.level}, []byte(exact))
				if err != nil || string(got) != c.want {
					t.Errorf("%s: got %x and %v, want %x", name, got, err, c.want)
				}
			}
			if node.asked != c.asked {
				t.Errorf("%s: asked %d times, want %d", name, node.asked, c.asked)
			}
		})
	}
}
