package sim

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/scripting"
)

// drawer draws options and faults from a random stream.
type drawer struct {
	rng     *rand.Rand
	options Options
}

// Draw returns base with every zero field drawn from the seed: the size of the cluster, its
// configuration, and the length of the run. Unless base has a Script, it also draws the version of
// the language. Unless base has a Workload either, half of the worlds after version 5 get a machine
// with all kinds of collection, whose clients have users and keys. The other half, from version 7
// on and with VotesOfDisks, get one with indexes, conversions and outside calls; without,
// some get one with timers that fail.
func Draw(seed uint64, base Options) Options {
	o := base
	o.Seed = seed
	d := &drawer{rng: rand.New(rand.NewPCG(seed, streamOptions))}
	pick(&o.Nodes, d.choose(1, 2, 3, 3, 3, 3, 3, 4, 5, 5))
	pick(&o.Clients, 1+d.rng.IntN(8))
	pick(&o.Wait, d.span(10*Millisecond, 300*Millisecond))
	pick(&o.Span, d.span(4*Second, 30*Second))
	pick(&o.SegmentBytes, 4<<10<<d.rng.IntN(5))
	pick(&o.ChunkBytes, d.choose(200, 1<<10, 256<<10))
	e := &o.Engine
	pick(&e.TailEntries, d.choose(-1, 1, 5, 20, 100))
	pick(&e.SnapshotEntries, d.choose(5, 20, 50, 100, 200, 500))
	pick(&e.SnapshotBytes, 1<<30)
	pick(&e.ForwardTicks, d.choose(50, 200, 500))
	pick(&e.DigestEvery, d.choose(4, 16, 64))
	pick(&e.DigestTicks, d.choose(10, 20, 100))
	pick(&e.ClockDriftPPM, d.choose(0, 1_000, 50_000, 50_000))
	election := d.choose(10, 20, 50)
	drawn := raft.Config{
		ElectionTicks: election, HeartbeatTicks: max(election/d.choose(3, 5, 10), 1),
		MaxMessageBytes: d.choose(4<<10, 64<<10, 1<<20), MaxInflight: d.choose(1, 4, 256),
		MaxUncommittedBytes: d.choose(8<<10, 64<<20), MaxApplyBytes: d.choose(500, 2000, 64<<20),
		CacheBytes: d.choose(1000, 16<<20),
	}
	if e.Raft == (raft.Config{}) {
		e.Raft = drawn
	}
	// A separate stream leaves the other options of a seed as they were before Votes existed.
	votes := []Votes{VotesOfNodes, VotesOfDisks, VotesOfDisks, VotesChange}
	pick(&o.Votes, votes[rand.New(rand.NewPCG(seed, streamVotes)).IntN(len(votes))])
	drawMachine(&o, base)
	return o
}

// scriptRoom is what a message needs in addition to the script that it installs, in bytes.
const scriptRoom = 2 << 10

// drawMachine draws the language and the machine, from a separate stream. With
// scripting.OldestLanguage in base, a seed is the world that it was before they were drawn.
func drawMachine(o *Options, base Options) {
	if base.Script != nil {
		pick(&o.Language, scripting.NewestLanguage)
		return
	}
	rng := rand.New(rand.NewPCG(o.Seed, streamMachine))
	language := uint32(scripting.NewestLanguage)
	if rng.IntN(2) == 0 {
		language = scripting.OldestLanguage + rng.Uint32N(language-scripting.OldestLanguage)
	}
	pick(&o.Language, language)
	switch {
	case o.Language == scripting.OldestLanguage || base.Workload != nil:
		return
	case rng.IntN(2) != 0:
		o.Script = new(collectionsIn(1))
	case o.Language >= applicationLanguage && o.Votes == VotesOfDisks:
		o.Script = new(applicationIn(1, o.Language))
		// Its operations and snapshots are larger than those of the others.
		o.Wait = cmp.Or(base.Wait, max(o.Wait, Millisecond*25*core.Instant(o.Clients)))
		o.ChunkBytes = cmp.Or(base.ChunkBytes, max(o.ChunkBytes, 4<<10))
	case o.Language >= timersLanguage && rng.IntN(2) == 0:
		o.Script = new(timersIn(1, o.Language))
	case o.Language >= routesLanguage && rng.IntN(2) == 0:
		o.Script = new(routesIn(1))
	default:
		return
	}
	r, room := &o.Engine.Raft, len(o.Script.Text)+scriptRoom
	if r.MaxMessageBytes > 0 { // otherwise the default, which is large
		r.MaxMessageBytes = max(r.MaxMessageBytes, room)
	}
	if r.MaxUncommittedBytes > 0 {
		r.MaxUncommittedBytes = max(r.MaxUncommittedBytes, room)
	}
}

// pick sets an option that is zero.
func pick[T comparable](option *T, drawn T) {
	var zero T
	if *option == zero {
		*option = drawn
	}
}

// String prints all options except Workload and Schedule, and of Script the name.
func (o Options) String() string {
	r, e := &o.Engine.Raft, &o.Engine
	script := ""
	if o.Script != nil {
		script = " script=" + o.Script.Name
	}
	return fmt.Sprintf("seed=%d nodes=%d clients=%d wait=%.3fs span=%.3fs segment=%d chunk=%d "+
		"election=%d heartbeat=%d snapshot=%d tail=%d forward=%d digest=%d/%d message=%d "+
		"inflight=%d uncommitted=%d apply=%d cache=%d drift=%d votes=%d language=%d%s",
		o.Seed, o.Nodes, o.Clients, seconds(o.Wait), seconds(o.Span), o.SegmentBytes, o.ChunkBytes,
		r.ElectionTicks, r.HeartbeatTicks, e.SnapshotEntries, e.TailEntries, e.ForwardTicks,
		e.DigestEvery, e.DigestTicks, r.MaxMessageBytes, r.MaxInflight, r.MaxUncommittedBytes,
		r.MaxApplyBytes, r.CacheBytes, e.ClockDriftPPM, o.Votes,
		o.Language, script)
}

// Schedule is a list of faults in the order of their start.
type Schedule []Fault

// String prints one fault per line.
func (s Schedule) String() string {
	var b strings.Builder
	for _, f := range s {
		b.WriteString(f.String())
		b.WriteByte('\n')
	}
	return b.String()
}

// DrawSchedule draws the faults of a run. Each kind occurs in about half of the runs, because a few
// kinds reach states that many kinds together would prevent.
func DrawSchedule(o Options) Schedule {
	o = o.withDefaults()
	d := &drawer{rng: rand.New(rand.NewPCG(o.Seed, streamFaults)), options: o}
	density := d.rng.Float64()
	var s Schedule
	for k := FaultKind(1); k < faultKinds; k++ {
		if d.rng.IntN(2) == 0 || classes[k].name == "" {
			continue
		}
		c := &classes[k]
		count := 1
		if c.perMinute > 0 {
			most := c.perMinute * density * float64(o.Span) / float64(Minute)
			count = int(d.rng.Float64()*most + d.rng.Float64())
		}
		for range min(count, maxFaults) {
			s = append(s, d.fault(k))
		}
	}
	if o.Votes != VotesOfNodes { // these clusters survive the loss of many disks
		s = append(s, drawOnly(o, FaultWipe, int(o.Span/(3*Second)))...)
		s = append(s, drawOnly(o, FaultReturn, int(o.Span/(5*Second)))...)
	}
	slices.SortStableFunc(s, func(a, b Fault) int { return int(min(max(a.At-b.At, -1), 1)) })
	return s
}

// maxFaults limits the faults of one kind in a run.
const maxFaults = 1000

func (d *drawer) fault(k FaultKind) Fault {
	c := &classes[k]
	f := Fault{Kind: k}
	span := d.options.Span
	least, most := max(c.minSpan, Second/10), c.maxSpan
	if most == 0 {
		most = 10 * Second
	}
	if c.perMinute > 0 || d.rng.IntN(2) == 0 {
		f.At = core.Instant(d.rng.Int64N(int64(span)))
	}
	switch {
	case c.perMinute == 0:
		f.Until = f.At + core.Instant(d.rng.Int64N(int64(span-f.At)+1))
	default:
		f.Until = f.At + d.span(min(c.minSpan, most), most)
		if c.minSpan == 0 {
			f.Until = f.At + d.span(least, most)
		}
	}
	if c.perMinute == 0 && d.rng.IntN(2) == 0 {
		f.At, f.Until = 0, span
	}
	if c.draw == nil {
		drawHost(d, &f)
	} else {
		c.draw(d, &f)
	}
	return f
}

func (d *drawer) choose(values ...int) int { return values[d.rng.IntN(len(values))] }

// span draws a duration from lo to hi whose logarithm is uniformly distributed.
func (d *drawer) span(lo, hi core.Instant) core.Instant {
	ratio := float64(hi) / float64(lo)
	return core.Instant(float64(lo) * math.Pow(ratio, d.rng.Float64()))
}

func (d *drawer) rate(most float64) float64 { return most * d.rng.Float64() }

func rated(most float64) func(d *drawer, f *Fault) {
	return func(d *drawer, f *Fault) { f.Rate = d.rate(most) }
}

// host draws the target of a fault. Numbers above the initial hosts mean hosts that join later.
func (d *drawer) host() core.NodeID {
	return core.NodeID(1 + d.rng.IntN(d.options.Nodes+2))
}

// link draws two different hosts.
func (d *drawer) link() (core.NodeID, core.NodeID) {
	a := d.host()
	b := core.NodeID(1 + (int(a)+d.rng.IntN(max(d.options.Nodes-1, 1)))%d.options.Nodes)
	return a, b
}

// drawOnly draws a number of faults of one kind.
func drawOnly(o Options, k FaultKind, count int) Schedule {
	d := &drawer{rng: rand.New(rand.NewPCG(o.Seed, streamFaults)), options: o.withDefaults()}
	var s Schedule
	for range count {
		s = append(s, d.fault(k))
	}
	return s
}
