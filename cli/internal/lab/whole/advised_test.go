package whole

import (
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
)

var (
	advisedFirst = flag.Uint64("advised.first", 1, "the first seed with an operator")
	advisedSeeds = flag.Uint64("advised.seeds", 12, "the number of seeds with an operator")
)

func TestAdvisedSeeds(t *testing.T) {
	var log slog.Handler
	if *verbose {
		log = slog.NewTextHandler(os.Stdout, nil)
	}
	faults, raised, cured, done := map[string]int{}, map[string]int{}, map[string]int{},
		map[string]int{}
	isCaught := false
	for seed := *advisedFirst; seed < *advisedFirst+*advisedSeeds && !isCaught; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := RunAdvisedSeed(t, seed, log)
			add(faults, r.Faults)
			add(raised, r.Raised)
			add(cured, r.Cured)
			add(done, r.Acts)
			for _, v := range r.Violations {
				if t.Errorf("rule %s", v); strings.HasPrefix(v, *until+":") && !isCaught {
					isCaught = true
					fmt.Printf("caught by rule %s after %d seeds\n", *until, seed-*advisedFirst+1)
				}
			}
			if t.Failed() || *verbose {
				t.Logf("%sagain: make whole-advised SEED=%d SEEDS=1", r.Story, seed)
			}
		})
	}
	show := func(counts map[string]int) string { return rules.Verdict{Judged: counts}.Summary() }
	fmt.Printf("%d seeds from %d on\nfaults: %s\nraised: %s\ncured: %s\nacts: %s\n", *advisedSeeds,
		*advisedFirst, show(faults), show(raised), show(cured), show(done))
	if *advisedSeeds >= coveringSeeds && !isCaught {
		checkCoverage(t, cured)
	}
}

// TestOlderCopyIsRefusedAtEveryStart does what a supervisor does, and the first remedy of down.
func TestOlderCopyIsRefusedAtEveryStart(t *testing.T) {
	Run(t, Options{Nodes: 3}, func(t *testing.T, c *Cluster) {
		s := &site{Host: c.Host(3)}
		w := &advisedWorld{Cluster: c, sites: map[core.NodeID]*site{3: s}}
		c.Pass(2 * time.Second)
		s.Stop()
		putBack := w.copyOf(s)
		s.Start()
		c.Pass(2 * time.Second)
		s.Stop()
		putBack()
		for start := range 3 {
			w.launch(s)
			c.Pass(2 * time.Second)
			if w.reap(); !errors.Is(s.exit, core.ErrCorrupt) {
				t.Fatalf("start %d: got %v, want that it exits for its data", start+1, s.exit)
			}
		}
	})
}
