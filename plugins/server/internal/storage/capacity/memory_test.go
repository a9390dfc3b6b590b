package capacity

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core/engine"
)

// The gauge of the transcripts knows no garbage, requests or soft limit, so these tests have them.

const mib = 1 << 20

func TestWhatCountsOfTheHeap(t *testing.T) {
	use := engine.DiskUse{Group: 1}
	lua := Replica{DiskUse: use, IsMeasured: true, Size: 100 * mib, Held: 100 * mib}
	inGo := Replica{DiskUse: use, IsInGo: true, MostHeld: 100 * mib}
	for _, c := range []struct {
		name                         string
		replica                      Replica
		soft, lasting, current, most int64 // in MiB, as are used and peak; the limit is 1000
		used, peak                   int64
		collects                     bool
	}{
		{"garbage", lua, 0, 50, 50, 399, 150, 150, false},
		{"garbage up to Warning", lua, 0, 50, 50, 400, 150, 150, true},
		{"requests within their share", lua, 0, 50, 250, 250, 150, 150, false},
		{"requests beyond it", lua, 0, 50, 260, 260, 150, 160, false},
		{"at GOMEMLIMIT", lua, 150, 50, 50, 50, 150, 150, false},
		{"beyond GOMEMLIMIT", lua, 149, 50, 50, 50, 150, 150, true},
		{"all that passes may be a state in Go", inGo, 0, 50, 80, 80, 150, 240, false},
		{"up to what that can hold", inGo, 0, 50, 200, 299, 150, 400, false},
		{"and so may garbage", inGo, 0, 50, 50, 300, 150, 150, true},
	} {
		g := New(1, 0)
		p := g.Round(&Input{Replicas: []Replica{c.replica}, Memory: Reading{
			Limit: 1000 * mib, SoftLimit: c.soft * mib,
			Lasting: c.lasting * mib, Current: c.current * mib, Most: c.most * mib,
		}})
		if g.memory.used != c.used*mib || g.memory.peak != c.peak*mib || p.Collect != c.collects {
			t.Errorf("%s: got %d MiB used, a peak of %d, and Collect %t, want %d, %d and %t", c.name,
				g.memory.used/mib, g.memory.peak/mib, p.Collect, c.used, c.peak, c.collects)
		}
	}
}
