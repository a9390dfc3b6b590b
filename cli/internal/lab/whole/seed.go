package whole

import (
	"log/slog"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// Result is what a seed has led to.
type Result struct {
	Story    string         // the options, and each strike with its time
	Struck   map[string]int // how often each strike has begun
	Verdicts []rules.Verdict
}

// RunSeed runs a cluster with the loads of a plan, strikes it in rounds, and checks the rules. A
// violation is in the result, and does not fail t. log may be nil.
//
// The seed determines the options, the strikes and the random numbers of clients, nodes and
// network. It does not determine the order in which goroutines run at one instant, nor ids that the
// system draws. So two runs differ in details, and a fault may strike another leader.
func RunSeed(t *testing.T, p Plan, log slog.Handler) Result {
	return RunScenario(t, p, log, func(w *World) {
		w.Pass(w.Between(time.Second, 3*time.Second))
		for n, began := 0, time.Now(); n < maxRounds && time.Since(began) < roundsTime; n++ {
			w.round(n)
		}
	})
}

// RunScenario is RunSeed with other steps in place of the rounds.
func RunScenario(t *testing.T, p Plan, log slog.Handler, steps func(*World)) Result {
	w := &World{Plan: p, struck: map[string]int{}, Replicas: map[string]int{}}
	w.prepare(log)
	for range 2 { // empties each sync.Pool: pebble keeps channels there, which belong to one bubble
		runtime.GC()
	}
	var verdicts []rules.Verdict
	o := w.Options
	o.Nodes = 0 // begin starts them
	Run(t, o, func(t *testing.T, c *Cluster) {
		w.Cluster, w.start = c, time.Now()
		j := w.stepsJudge()
		report := c.report
		c.report = func(err error) { j.Holds("failures", false, "%v", err) }
		c.abort = runtime.Goexit
		done := make(chan struct{})
		go func() { // ends with the seed, or by Abort
			defer close(done)
			w.begin()
			steps(w)
			w.finish(&verdicts)
		}()
		<-done
		c.report, c.abort = report, t.FailNow
		if w.Site != nil {
			w.Site.Hosts = nil // so that no cleanup is judged
		}
		unwind(&w.cleanups)
	})
	for _, j := range w.judges {
		verdicts = append(verdicts, j.Verdict())
	}
	return Result{w.story.String(), w.struck, verdicts}
}

// Abort ends a seed from which no later step can begin. A judge must have the reason.
func (w *World) Abort() { w.abort() }

// httpLatency bounds the latency under the transport http, which the manual offers for "debugging
// with curl". It has one request under way at a time, so at 10 ms a snapshot or a large script
// delays the entries behind it for longer than the rules allow.
const httpLatency = time.Millisecond

// prepare draws the options, and lets the parts change them.
func (w *World) prepare(log slog.Handler) {
	w.Rand, w.echoAddr = stream(w.Seed, "options"), w.NewAddr()
	snapshots := Pick(w, 0, 0, 20, 60) // entries between snapshots; zero: the default
	w.Options = Options{
		Nodes: Pick(w, 3, 3, 3, 4, 5), Seed: w.Seed, Log: w.alarms.beside(log),
		Latency:     Pick(w, 100*time.Microsecond, time.Millisecond, 10*time.Millisecond),
		SocketBytes: Pick(w, 0, 4<<10, 64<<10),
		ApplyDelay:  Pick(w, 0, 0, time.Millisecond, 20*time.Millisecond),
		Adjust: func(c *server.Config) {
			c.SnapshotEntries = snapshots
			w.openEntrances(c)
			for _, p := range w.Parts {
				if p.Configure != nil {
					p.Configure(w, c)
				}
			}
		},
	}
	w.Note("seed %d: %s", w.Seed, strings.Join(w.Names(), ","))
	for _, p := range w.Parts {
		if p.Prepare != nil {
			w.Rand = stream(w.Seed, "prepare", p.Name)
			p.Prepare(w)
		}
	}
	if w.Options.Transport == HTTP || w.Has("transport-swaps") {
		w.Options.Latency = min(w.Options.Latency, httpLatency)
	}
	o := w.Options
	w.Note("%d nodes, latency %v, socket buffers %d, apply delay %v, snapshot entries %d", o.Nodes,
		o.Latency, o.SocketBytes, o.ApplyDelay, snapshots)
	for _, m := range w.machines {
		w.Note("machine %s: %d replicas, size limit %d", m.Name, m.Replicas, m.MaxSize)
	}
}

// begin starts the nodes, the gateway and the parts.
func (w *World) begin() {
	w.Rand = stream(w.Seed, "begin")
	w.Cleanup(w.Serve(w.echoAddr, http.HandlerFunc(echo)))
	w.Truth.Gateway.API = GatewayAddr
	for _, p := range w.Parts {
		w.Allow(p.Causes...)
	}
	if d := w.Options.Discovery; d != nil {
		w.Site = w.newSite(*d)
	}
	for range w.Options.Nodes {
		w.NewMember()
	}
	for _, id := range w.IDs() {
		h := w.Host(id)
		h.Peers, h.Join = w.IDs(), false
		h.Start()
	}
	w.SetUsers(rules.Users{})
	if w.Site != nil {
		w.Site.form()
	}
	w.StartGateway(w.IDs()[:1+w.Rand.IntN(len(w.IDs()))]...)
	for _, id := range w.IDs() {
		w.AwaitVoter(id)
	}
	w.Truth.Causes = append(w.Truth.Causes, "routes_unserved") // until all machines are created
	for _, p := range w.Parts {
		if p.Start != nil {
			w.Rand = stream(w.Seed, "start", p.Name)
			w.loads = append(w.loads, p.Start(w))
		}
	}
	if at := slices.Index(w.Truth.Causes, "routes_unserved"); at >= 0 {
		w.Truth.Causes = slices.Delete(w.Truth.Causes, at, at+1)
	}
	w.Tell("all parts have started")
}

// finish checks the cluster after the last round, and ends the loads.
func (w *World) finish(verdicts *[]rules.Verdict) {
	w.Rand, w.isUnsettled = stream(w.Seed, "finish"), true
	w.undo()
	w.Pass(rules.SettleTime)
	w.checkServing()
	w.checkFindings()
	for _, l := range w.loads {
		if l.Finish != nil {
			*verdicts = append(*verdicts, l.Finish()...)
		}
	}
	w.checkRunning()
	w.CheckReplays()
	w.stepsJudge().Succeeds("seeds that have ended", nil)
}

func (w *World) stepsJudge() *rules.Judge {
	return w.Judge("steps", "No node ends by itself, and a step that no fault prevents succeeds.")
}

// checkRunning ends the seed if a member has stopped by itself.
func (w *World) checkRunning() {
	for _, id := range w.IDs() {
		if err := w.Host(id).Reap(); err != nil {
			w.Check(unexpectedStop(id, err))
		}
	}
}
