package whole

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// tally is the script of all machines. Its writes are numbered, so the count tells which it has.
const tally = `local count, hook = state.value("count", 0), service("hook")
return { name = "tally", version = 1,
  commands = {
    write = function(n, padding)
      count:set(math.max(count:get(), tonumber(n)))
      return ctx.index()
    end,
    notify = function(text) hook:call(text) end,
    check = function() return true end,
  },
  queries = { count = function() return count:get() end },
}`

const (
	// advisedEpisodes is the number of times that faults strike in a seed, if enough nodes are left.
	advisedEpisodes = 2
	// settleTime is how long the operator waits before asking again. It is longer than the silence
	// that makes a link count as broken.
	settleTime = 3 * time.Second
	// advisedDiskBytes is the size of each disk.
	advisedDiskBytes = 64 << 20
	// tallyHookAddr is where the service of tally listens.
	tallyHookAddr = "127.0.3.1:7077"
)

// The rules that the operator's seeds check.
const (
	ruleCured = "cured" // the remedies lead to "nothing is wrong", and then nothing is
	ruleKept  = "kept"  // they destroy no acknowledged write that a disk has
	ruleTrue  = "true"  // a finding is true of the nodes and machines that it names
	ruleQuiet = "quiet" // a healthy cluster has no finding, and logs no error
)

// AdvisedResult is what a seed with an operator has led to.
type AdvisedResult struct {
	Story      string
	Faults     map[string]int // how often each was injected
	Raised     map[string]int // episodes in which a finding with this cause was reported
	Cured      map[string]int // those of them that ended with "nothing is wrong"
	Acts       map[string]int // how often each was carried out
	Violations []string       // each begins with its rule
}

// advisedWorld is a cluster whose operator does exactly what the product says.
type advisedWorld struct {
	*Cluster
	AdvisedResult
	r     *rand.Rand
	start time.Time
	story strings.Builder

	source string // the script of all machines; empty: tally
	fork   *fork  // nil: the history has not forked

	hasTLS, hasAccess bool
	authority         *authority // nil: no TLS
	token             string     // the file of the operator's token; empty: no access control
	machines          []string   // the default one first
	sites             map[core.NodeID]*site
	cuts              []cutLink
	issuer            rules.Issuer
	hasIssuerFailed   bool // in this episode
	isServiceDown     atomic.Bool
	failsOneCall      atomic.Bool // the service fails the calls with the text unwelcome

	version    int    // of the newest script
	flawed     string // the machine whose function check crashes; empty: none
	wasFlawed  string // the one whose function has crashed in this episode
	hasCrashed bool   // in the last calls of callFlawed, each time

	receiver   *site // of the deliveries of the webhook; nil: none are sent
	deliveries int   // how many were sent
	routeFails bool  // the script refuses them

	acknowledged map[string]int     // by machine: the number of the newest write
	written      map[string][]write // by machine: the writes of this episode, and the one before
	isSetBack    bool               // a directory was set back in this episode
	givenUp      []string           // the machines whose loss a remedy has announced; "": any

	mu     sync.Mutex
	logged []string // the errors in the logs of the nodes
}

// write is an acknowledged write, and the index of its entry.
type write struct {
	number int
	index  core.Index
}

// RunAdvisedSeed injects faults into a cluster with several machines, and leaves the cure to an
// operator who carries out the remedies of cluster why. log may be nil.
func RunAdvisedSeed(t *testing.T, seed uint64, log slog.Handler) AdvisedResult {
	w := newAdvisedWorld(rand.New(rand.NewPCG(seed, 46)), tally)
	voters, learners := pick(w.r, 3, 3, 3, 3, 3, 5), pick(w.r, 0, 0, 1)
	return w.runSeed(t, seed, log, voters, learners, func() {
		for i := 0; i < advisedEpisodes && w.Violations == nil && len(w.members()) >= 3; i++ {
			w.episode()
		}
		if w.Violations == nil && len(w.members()) >= 3 && w.r.IntN(2) == 0 {
			w.routesEpisode()
		}
	})
}

func newAdvisedWorld(r *rand.Rand, source string) *advisedWorld {
	w := &advisedWorld{
		r: r, hasTLS: r.IntN(3) == 0, hasAccess: r.IntN(2) == 0, sites: map[core.NodeID]*site{},
		acknowledged: map[string]int{}, written: map[string][]write{}, source: source,
	}
	w.Faults, w.Raised, w.Cured, w.Acts = map[string]int{}, map[string]int{}, map[string]int{},
		map[string]int{}
	return w
}

// runSeed starts the cluster, and runs a scenario on it.
func (w *advisedWorld) runSeed(
	t *testing.T, seed uint64, log slog.Handler, voters, learners int, scenario func(),
) AdvisedResult {
	o := Options{
		Seed: seed, Script: w.source, Adjust: w.adjust, Latency: time.Millisecond,
		Log: slog.NewTextHandler(w, &slog.HandlerOptions{Level: slog.LevelError}),
	}
	if log != nil {
		o.Log = slog.NewMultiHandler(o.Log, log)
	}
	fmt.Fprintf(&w.story, "seed %d with an operator: %d voters, %d learners, TLS %t, access "+
		"control %t\n", seed, voters, learners, w.hasTLS, w.hasAccess)
	defer func() {
		if t.Failed() { // by t.Fatal
			t.Log(w.story.String())
		}
	}()
	Run(t, o, func(_ *testing.T, c *Cluster) {
		w.Cluster, w.start = c, time.Now()
		defer w.reap()
		w.issuer.Rotate("a")
		defer w.serve(rules.IssuerAddr, &w.issuer)()
		defer w.serve(tallyHookAddr, http.HandlerFunc(w.answerHook))()
		w.begin(voters, learners)
		scenario()
	})
	w.Story = w.story.String()
	return w.AdvisedResult
}

// Write keeps a line of the log.
func (w *advisedWorld) Write(line []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.logged = append(w.logged, string(line))
	return len(line), nil
}

// takeErrors returns the errors that were logged since the last call.
func (w *advisedWorld) takeErrors() (lines []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	lines, w.logged = w.logged, nil
	return lines
}

func (w *advisedWorld) tell(format string, args ...any) {
	fmt.Fprintf(&w.story, "%8.3fs  %s\n", time.Since(w.start).Seconds(), fmt.Sprintf(format, args...))
}

func (w *advisedWorld) violate(rule, format string, args ...any) {
	text := rule + ": " + fmt.Sprintf(format, args...)
	w.tell("VIOLATION %s", text)
	w.Violations = append(w.Violations, text)
}

func (w *advisedWorld) adjust(c *server.Config) {
	c.Tick, c.SnapshotEntries = 50*time.Millisecond, 20 // few ticks make a seed cheap
	c.APIs = []server.Plugin{{Name: "native"}, {Name: "http"}}
	c.Services = map[string]server.Service{"hook": {URL: "http://" + tallyHookAddr, Dial: c.DialAPI}}
	c.Issuers = map[string]server.Issuer{
		"app": {URL: rules.IssuerURL, Audience: rules.IssuerAudience, Dial: c.DialAPI},
	}
	if s := w.sites[c.ID]; s != nil {
		s.volume = s.disk.mount(c.Dir, c.Seed)
		c.StoreFS = s.volume
		w.configureRoutes(c, s)
		if s.lacksService {
			c.Services = nil
		}
		if s.port != 0 {
			c.Listen, c.Advertise = netip.AddrPortFrom(s.IP, s.port).String(), c.Listen
		}
	}
	if w.authority != nil {
		w.authority.configure(c)
	}
}

// answerHook is the service of tally.
func (w *advisedWorld) answerHook(to http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // if the node has ended, nobody reads the answer
	if w.isServiceDown.Load() || w.failsOneCall.Load() && strings.Contains(string(body), unwelcome) {
		to.WriteHeader(http.StatusServiceUnavailable)
	}
}

// begin starts the nodes, creates the machines, and saves a backup of each.
func (w *advisedWorld) begin(voters, learners int) {
	if w.hasTLS {
		w.authority = w.newAuthority("ours")
	}
	for range voters {
		w.newSite()
	}
	for _, s := range w.members() {
		s.Peers = idsOf(w.members())
		s.Start()
	}
	w.Pass(2 * time.Second)
	for range learners {
		s := w.newSite()
		w.must("cluster", "add", fmt.Sprint(s.ID), s.PeerAddr(), "--learner")
		s.Peers, s.Join, s.isLearner = idsOf(w.members()), true, true
		s.Start()
		w.Pass(time.Second)
	}
	w.machines = []string{core.DefaultMachine, "all", "one"}
	w.CreateMachine("all", cmp.Or(w.source, tally), 3)
	w.CreateMachine("one", cmp.Or(w.source, tally), 1)
	if w.hasAccess {
		w.must("user", "add", "root", "--role", "admin", "--no-password")
		token := w.must("token", "create", "root", "--expires", "0")
		w.token = filepath.Join(w.Dir, "root.token")
		w.check(os.WriteFile(w.token, []byte(token), 0o600))
		w.must("access", "enable")
	}
	for _, name := range w.machines[1:] {
		w.must("cluster", "snapshot", "save", w.backupOf(name), "--on-machine", name)
	}
}

func (w *advisedWorld) backupOf(name string) string { return filepath.Join(w.Dir, name+".backup") }

// episode checks the healthy cluster, injects faults, and has the operator cure them.
func (w *advisedWorld) episode() {
	w.episodeOf(func() {
		for range pick(w.r, 1, 1, 2, 2, 3) {
			w.strike()
		}
	})
}

func (w *advisedWorld) episodeOf(strike func()) {
	w.checkQuiet()
	if w.Violations != nil {
		return
	}
	strike()
	kept := w.onDisks()
	raised, isCured := w.operate()
	for cause := range raised {
		w.Raised[cause]++
		if isCured {
			w.Cured[cause]++
		}
	}
	if isCured {
		w.checkWrites(kept)
	}
}

// checkQuiet asks why while clients keep all machines busy. It leaves all replicas equal, and their
// logs durable.
func (w *advisedWorld) checkQuiet() {
	w.Settle()
	w.takeErrors()
	ctx, stop := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	for _, name := range w.machines {
		n, err := pick(w.r, w.members()...).Machine(ctx, name)
		w.check(err)
		clients.Go(func() { // ends with ctx
			for i := 0; i < 25 && ctx.Err() == nil; i++ {
				_, _ = n.Call(ctx, "write", "0") // it is only load
			}
		})
	}
	for range 2 {
		way := w.drawWay()
		way.hasToken = true
		if r, err := w.why(way); err != nil || len(r.Findings) > 0 {
			w.violate(ruleQuiet, "%v of a healthy cluster: %+v, %v", way, r.Findings, err)
		}
	}
	stop()
	clients.Wait()
	clear(w.written)
	w.isSetBack, w.hasIssuerFailed, w.givenUp, w.wasFlawed = false, false, nil, ""
	w.check(w.writeAll(5 * time.Second))
	w.Pass(2 * time.Second) // the loss of the last second of a log cannot be detected
	for _, s := range w.members() {
		s.isHarmed, s.isStruck, s.wasFilled, s.spare, s.mend = false, false, false, nil, nil
	}
	if lines := w.takeErrors(); lines != nil {
		w.violate(ruleQuiet, "a healthy cluster has logged %q", lines)
	}
}

// call calls a function of a machine at a node, and returns its number.
func (s *site) call(machine, function string, timeout time.Duration, args ...any) (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	n, err := s.Machine(ctx, machine)
	if err != nil {
		return 0, err
	}
	do := n.Call
	if function == "count" {
		do = n.Query
	}
	result, err := do(ctx, function, args...)
	number, _ := result.(int64)
	return int(number), err
}

// writeAll writes to each machine through some node, and returns the errors.
func (w *advisedWorld) writeAll(timeout time.Duration) (err error) {
	for _, name := range w.machines {
		running := w.running()
		if running == nil {
			return errors.New("no node runs")
		}
		at, number := pick(w.r, running...), w.acknowledged[name]+1
		index, failure := at.call(name, "write", timeout, fmt.Sprint(number))
		if failure != nil {
			err = errors.Join(err, fmt.Errorf("machine %s at node %d: %w", name, at.ID, failure))
			continue
		}
		w.acknowledged[name] = number
		w.written[name] = append(w.written[name], write{number, core.Index(index)})
	}
	return err
}

// observe notes how far the replicas of a running node reach.
func (w *advisedWorld) observe(s *site) {
	w.reap()
	if s.Node == nil {
		return
	}
	var census directory.Census
	if w.Ask(s.ID, directory.Request{Verb: directory.Survey, Stale: true}, &census) != nil {
		census.Nodes = nil // it has no machine directory yet
	}
	s.holds[core.DefaultMachine] = max(s.holds[core.DefaultMachine], s.Group().AppliedIndex)
	for _, h := range census.Nodes {
		for _, r := range h.Replicas {
			if g := census.Directory.Find(r.Name, directory.Ready); g != nil && g.ID == r.Group {
				s.holds[r.Name] = max(s.holds[r.Name], r.AppliedIndex)
			}
		}
	}
}

// onDisks returns, by machine, the number of the newest acknowledged write that a disk has.
func (w *advisedWorld) onDisks() map[string]int {
	newest := map[string]int{}
	for _, s := range w.known() {
		w.observe(s)
		for name, writes := range w.written {
			for _, write := range writes {
				if write.index <= s.holds[name] {
					newest[name] = max(newest[name], write.number)
				}
			}
		}
	}
	return newest
}

// checkWrites checks a cluster of which nothing is said to be wrong. kept is the result of onDisks
// before the operator began.
func (w *advisedWorld) checkWrites(kept map[string]int) {
	for _, name := range w.machines {
		count, err := pick(w.r, w.running()...).call(name, "count", settleTime)
		switch {
		case err != nil:
			w.violate(ruleCured, "nothing is said to be wrong, but machine %s fails: %v", name, err)
		case count < kept[name]:
			w.violate(ruleKept, "machine %s has %d writes, but a disk had %d", name, count, kept[name])
		case count < w.acknowledged[name] && !w.isSetBack && !slices.Contains(w.givenUp, name) &&
			!slices.Contains(w.givenUp, ""):
			w.violate(ruleKept, "machine %s has %d of %d writes, and no remedy said so", name, count,
				w.acknowledged[name])
		}
		w.acknowledged[name] = count
	}
	if err := w.writeAll(settleTime); err != nil {
		w.violate(ruleCured, "nothing is said to be wrong, but writes fail: %v", err)
	}
	for _, s := range w.known() {
		clear(s.holds) // a restored machine has other indexes
	}
}
