package loads

import (
	"fmt"
	"log/slog"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// webLoad has end users with browsers, and an issuer and a service that fail.
type webLoad struct {
	machine  *whole.Machine
	clients  *rules.Web
	issuer   issuer
	notifier notifier
	log      logText
	starts   atomic.Int64 // of nodes
	isBusy   bool         // a strike of this round disturbs the issuer
}

func web() []whole.Part {
	l := new(webLoad)
	return []whole.Part{{
		Name: "browsers", Kind: whole.Work, Odds: 20, Requires: []string{"access"},
		Needs: []whole.Trait{whole.Kept, whole.ExactClocks}, Entrances: rules.Entrances(),
		Causes:  []string{"calls_fail", "call_fails", "issuer_keys_stale"},
		Prepare: l.prepare, Configure: l.configure, Start: l.start, Cure: l.cure,
		Strikes: []whole.Strike{
			{Name: "end most nodes for long", Weight: 3, Begin: endForLong},
			{Name: "limit the quota of end users", Weight: 3, AtRest: true, Begin: l.limitQuota},
			l.issuerStrike("replace the key of the issuer", false, l.replaceKey),
			l.issuerStrike("slow the issuer", false, l.slowIssuer),
			l.issuerStrike("lose the issuer", true, l.loseIssuer),
		},
	}}
}

// logText keeps the log of all processes.
type logText struct {
	mu   sync.Mutex
	text strings.Builder
}

func (t *logText) Write(line []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.Write(line)
}

func (t *logText) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.text.String()
}

func (l *webLoad) prepare(w *whole.World) {
	l.issuer.Issuer = rules.NewIssuer("web", w.NewAddr())
	l.machine = w.Place("browsers", rules.WebScript())
	l.notifier.draw(w)
	var log slog.Handler = slog.NewTextHandler(&l.log, nil)
	if w.Options.Log != nil {
		log = slog.NewMultiHandler(log, w.Options.Log)
	}
	w.Options.Log = log
}

func (l *webLoad) configure(w *whole.World, c *server.Config) {
	l.starts.Add(1)
	l.issuer.configure(w, c)
	l.notifier.configure(c)
}

func (l *webLoad) start(w *whole.World) whole.Load {
	w.Cleanup(w.Serve(notifierAddr, &l.notifier))
	l.issuer.addUser(w, "read")
	l.clients = rules.StartWeb(w.Create(l.machine), w.Truth, rules.WebConfig{
		Machine: l.machine.Name, Issuer: l.issuer.Issuer, Reader: addUser(w, "viewer", "read"),
		Judge: w.Judge,
	})
	w.Cleanup(l.clients.Stop)
	return whole.Load{Tell: l.clients.Tell, Finish: func() []rules.Verdict {
		l.clients.Finish(int(l.starts.Load()), l.log.String)
		return nil
	}}
}

// cure reads the reports on the service's failure, and draws the next one.
func (l *webLoad) cure(w *whole.World) {
	if w.Truth.IsWhole() {
		l.clients.Look()
	}
	l.notifier.draw(w)
}

// endForLong leaves the gateway without nodes, or a node without a majority, beyond all timeouts.
func endForLong(w *whole.World) bool {
	ids := w.Shuffled()
	ids = ids[:whole.Pick(w, len(ids), len(ids), len(ids)/2+1)]
	if !faults.End(w, "end nodes for long", whole.Pick(w, rules.Stopped, rules.Killed), ids...) {
		return false
	}
	w.Pass(w.Between(10*time.Second, 30*time.Second))
	return true
}

func (l *webLoad) limitQuota(w *whole.World) bool {
	w.Must("user quota", l.issuer.Name, "--requests 1")
	w.AfterHeal(func() { w.Must("user quota", l.issuer.Name, "--requests 0") })
	return true
}

// issuerStrike returns a strike of which a round has at most one. f returns the time that the
// issuer takes for an answer after Heal. All nodes then have to accept its tokens again.
func (l *webLoad) issuerStrike(
	name string, atRest bool, f func(*whole.World) time.Duration,
) whole.Strike {
	return whole.Strike{Name: name, Weight: 3, AtRest: atRest, Begin: func(w *whole.World) bool {
		if l.isBusy {
			return false
		}
		l.isBusy = true
		w.Expect("issuer_no_keys")
		w.Tell(name)
		delay := f(w)
		w.AfterHeal(func() {
			l.clients.AwaitTokens(delay)
			l.issuer.Set(0, false)
			l.clients.AskWhy()
			l.isBusy = false
		})
		return true
	}}
}

// forgetKeys ends a node, whose browsers then connect again.
func forgetKeys(w *whole.World) {
	faults.End(w, "end a node", whole.Pick(w, rules.Stopped, rules.Killed), w.Shuffled()[0])
}

func (l *webLoad) replaceKey(w *whole.World) time.Duration {
	for range 1 + w.Rand.IntN(2) {
		id := whole.Pick(w, "a", "a", "b", "")
		w.Note("the issuer has a new key with the id %q", id)
		l.issuer.Rotate(id)
		w.Pass(w.Between(0, 3*time.Second))
	}
	forgetKeys(w)
	return 0
}

func (l *webLoad) slowIssuer(w *whole.World) time.Duration {
	delay := whole.Pick(w, time.Second, 4*time.Second, 8*time.Second)
	w.Note("the issuer takes %v", delay)
	l.issuer.Set(delay, false)
	if w.Rand.IntN(2) == 0 {
		l.replaceKey(w)
	} else {
		forgetKeys(w)
	}
	return delay
}

// loseIssuer restarts a node while the issuer fails, or does not answer.
func (l *webLoad) loseIssuer(w *whole.World) time.Duration {
	l.issuer.Set(0, true)
	w.OnHeal(func() { l.issuer.Set(0, false) })
	id := w.Shuffled()[0]
	faults.End(w, fmt.Sprint("restart node ", id), whole.Pick(w, rules.Stopped, rules.Killed), id)
	faults.Restart(w, id)
	if w.Rand.IntN(2) == 0 {
		w.Unplug(netip.MustParseAddrPort(l.issuer.Addr).Addr())
	}
	w.Pass(12 * time.Second)
	l.clients.AskWhy(id)
	return 0
}
