package capacitysim

import (
	"cmp"
	"flag"
	"io"
	"os"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

var (
	first   = flag.Uint64("sim.first", 0, "the seed to begin with; 0: run the fixed seeds")
	seeds   = flag.Int("sim.seeds", 1, "with -sim.first, how many seeds to run")
	logs    = flag.Bool("sim.log", false, "print phases, faults, and the room of each node")
	isTight = flag.Bool("sim.tight", false, "use smaller hosts")

	until = flag.Int("sim.until", 0, "run up to so many seeds, until one violates -sim.rule")
	want  = flag.String("sim.rule", "", "with -sim.until, the rule")
)

// fixed are the seeds that run in every test of the package. Together they reach every case.
var fixed = []uint64{11, 1, 58, 5}

func drawnScale() scale {
	if *isTight {
		return tight
	}
	return usual
}

func TestSeeds(t *testing.T) {
	list, log := fixed, io.Writer(nil)
	if *first != 0 {
		list = nil
		for i := range uint64(*seeds) {
			list = append(list, *first+i)
		}
	}
	if *logs {
		log = os.Stdout
	}
	total, failed, seconds, began := coverage{}, 0, 0.0, time.Now()
	for _, seed := range list {
		w := run(seed, drawnScale(), log)
		seconds += float64(w.Now()) / 1e9
		if w.Violation != nil {
			failed++
			t.Errorf("seed %d: %v\nto see it again: make sim-capacity SEED=%d SEEDS=1 LOG=1", seed,
				w.Violation, seed)
		}
		for c, times := range w.coverage {
			total[c] += times
		}
	}
	t.Logf("%d seeds, %d failed: %.0f s of virtual time in %.1f s\n%v", len(list), failed, seconds,
		time.Since(began).Seconds(), total)
	for c, times := range total {
		if times == 0 && (*first == 0 || len(list) >= 200) {
			t.Errorf("no seed has reached the case %q", counterNames[c])
		}
	}
}

func TestSeedsThatFailedOnce(t *testing.T) {
	for _, seed := range []uint64{
		51, 88, 110, 151, 161, 177, 206, 211, 344, 381, 396, 516, 660, 948, 2258, 2803, 2822,
	} {
		if v := run(seed, tight, nil).Violation; v != nil {
			t.Errorf("seed %d: %v", seed, v)
		}
	}
}

func TestSeedsOfKnownCauses(t *testing.T) {
	for _, c := range []struct {
		seed  uint64
		sizes scale
	}{
		{201432, usual},  // a follower applied all that it had stored, and exceeded its memory
		{5100532, usual}, // a leader counted on a follower whose disk had no room for its snapshot
		{6000016, usual}, // the same beside a braked follower
		{7410968, usual}, // a snapshot without a verdict took the room of the leader's
		{7411549, usual}, // a leader that had excluded itself admitted commands without a bound
		{9100180, usual}, // each attempt of a client came at the same moment of the leader's round
		{9100333, usual}, // two large commands, one of them of the default machine, exceed the memory
		{9110079, tight}, // a start loads the snapshots of a shrunk machine and of a grown one
		{7400292, tight}, // a leader admitted entries into the space that its snapshot was taking
		{5100780, tight}, // a replica waited for a new snapshot, whose commit needed that replica
		{6100285, tight}, // entries and a snapshot took the same free space
		{6100460, tight}, // the last entries left the log no room to begin a segment
		{6200606, tight}, // braked followers waited for a snapshot that waited for their digests
		{6200930, tight}, // a follower declined a long entry before a deletion that needed it
		{6201053, tight}, // a short snapshot had to leave more room than a full disk had
		{8810303, tight}, // the fullest of equal disks stalls, as it may
		{5100299, tight}, // a replica that has stalled for its disk then waits for memory, as it may
	} {
		if v := run(c.seed, c.sizes, nil).Violation; v != nil {
			t.Errorf("seed %d: %v", c.seed, v)
		}
	}
}

func TestSeedsOfKnownCausesOnDisksThatFreeAtOnce(t *testing.T) {
	for _, seed := range []uint64{
		100774, // a former leader kept the snapshot that it was sending
		201123, // a leader kept an old snapshot for a stalled follower, which declined it
		200214, // deletions waited for a snapshot that had failed
	} {
		w := newWorld(seed, usual, nil)
		for _, h := range w.hosts {
			h.disk.removed.delay = 0
		}
		if v := w.run().Violation; v != nil {
			t.Errorf("seed %d: %v", seed, v)
		}
	}
}

func TestSeedRepeatsItself(t *testing.T) {
	for i := range uint64(*seeds) {
		seed := cmp.Or(*first, fixed[0]) + i
		a, b := run(seed, drawnScale(), nil), run(seed, drawnScale(), nil)
		if a.Trace != b.Trace || a.Scheduled != b.Scheduled {
			t.Errorf("seed %d: got trace %x of %d events, then %x of %d", seed, a.Trace, a.Scheduled,
				b.Trace, b.Scheduled)
		}
	}
}

// TestUntilCaught is run by cli/internal/lab/mutants, with a fault in production code.
func TestUntilCaught(t *testing.T) {
	for n := 1; n <= *until; n++ {
		if v := run(uint64(n), usual, nil).Violation; v != nil && v.Rule == virtual.Rule(*want) {
			t.Fatalf("caught by %s after %d seeds: %v", v.Rule, n, v)
		}
	}
}
