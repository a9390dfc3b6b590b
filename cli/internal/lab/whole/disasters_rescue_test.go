package whole

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/restore"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

const (
	// rescueStep is the time between two looks at the commands.
	rescueStep = 10 * time.Millisecond
	// rescueTime is how long the commands have after the last fault.
	rescueTime = 2 * Patience
	// servingTime is how long a machine that serves may take to answer, if no fault has struck for
	// calmTime. It allows for a transfer of the leadership.
	servingTime, calmTime = time.Second, 5 * time.Second
)

// rescue is an operator who repeats tidelock restore on some hosts until it prints OK, and the
// faults that strike meanwhile.
type rescue struct {
	*disaster
	agenda  []event
	running map[*Host]*attempt
	said    map[string]bool // the outputs that the story has
	faults  int             // that have begun and not ended
	calm    time.Time       // when the last fault has ended
}

// event is something that is to happen.
type event struct {
	at     time.Time
	do     func()
	isCure bool // it also happens after OK
}

// attempt is one run of the command.
type attempt struct {
	interrupt, kill func()
	done            chan exit.Code
	out, complaints strings.Builder // valid after done
}

// newRescue draws the hosts of the commands, their times, and the faults.
func newRescue(d *disaster) *rescue {
	r := &rescue{disaster: d, running: map[*Host]*attempt{}, said: map[string]bool{}}
	first, spread := d.Between(0, 3*time.Second), Pick(d.World, 1, 50*time.Millisecond, 3*time.Second)
	typed := r.some(Pick(d.World, 1, 2, len(d.named)))
	for _, h := range typed {
		r.after(first+d.Between(0, spread), func() {
			r.Note("restore on %v", h.IP)
			r.launch(h)
		})
	}
	for range d.Rand.IntN(4) {
		strike := Pick(d.World, r.interrupt, r.crash, r.crash, r.restart, r.cut)
		hosts := Pick(d.World, typed, typed[:1], r.some(1), r.some(2), d.named)
		lasts := d.Between(0, Pick(d.World, time.Second, 15*time.Second))
		at := first + d.Between(0, Pick(d.World, 200*time.Millisecond, 3*time.Second, 14*time.Second))
		r.after(at, func() { r.fault(strike(hosts), lasts) })
	}
	return r
}

// some draws n hosts.
func (r *rescue) some(n int) (hosts []*Host) {
	for _, i := range r.Rand.Perm(len(r.named))[:n] {
		hosts = append(hosts, r.named[i])
	}
	return hosts
}

func (r *rescue) after(delay time.Duration, do func()) {
	r.agenda = append(r.agenda, event{at: time.Now().Add(delay), do: do})
}

// fault counts a fault that has begun, and cures it after a time.
func (r *rescue) fault(cure func(), lasts time.Duration) {
	r.faults++
	r.agenda = append(r.agenda, event{time.Now().Add(lasts), func() {
		cure()
		r.faults, r.calm = r.faults-1, time.Now()
	}, true})
}

// run returns when a command has printed OK, the others have ended, and no fault is left.
func (r *rescue) run() {
	defer func() { r.interrupt(r.named) }() // which needs no cure
	for began := time.Now(); !r.collect(); r.Pass(rescueStep) {
		for i := 0; i < len(r.agenda); i++ {
			if e := r.agenda[i]; !time.Now().Before(e.at) {
				r.agenda = slices.Delete(r.agenda, i, i+1)
				e.do()
				i--
			}
		}
		r.write()
		if r.faults == 0 && min(time.Since(r.calm), time.Since(began)) > rescueTime {
			r.interrupt(r.named)
			r.Pass(time.Second)
			r.collect()
			why, _ := r.operate(r.named, append([]string{"cluster", "why"}, r.login...)...)
			r.t.Fatalf("no OK within %v without faults; cluster why says: %s", rescueTime, why)
		}
	}
	r.checkServing()
	r.Await("end the other commands", func() error {
		r.collect()
		if len(r.running) > 0 {
			return fmt.Errorf("%d commands run", len(r.running))
		}
		return nil
	})
	for _, h := range r.named {
		if _, err := os.Stat(h.Path() + "/" + nodedir.RestoreStagingName); err == nil {
			r.t.Errorf("%v keeps %s", h.IP, nodedir.RestoreStagingName)
		}
	}
}

// checkServing checks that all machines serve at an OK. If a fault has struck since the command
// last looked, they must do so after its cure, without a further command.
func (r *rescue) checkServing() {
	limit := servingTime
	if r.faults > 0 || time.Since(r.calm) < calmTime {
		limit = Patience
	}
	for _, e := range r.agenda {
		if e.isCure {
			e.do()
		}
	}
	for _, machine := range r.machines {
		began := time.Now()
		r.Await("read", func() error {
			h := r.named[slices.IndexFunc(r.named, func(h *Host) bool { return h.Node != nil })]
			for _, other := range r.named {
				if g := other.Group(); g.Role == "leader" {
					h = other
				}
			}
			_, err := r.wordsOf(machine, h, r.appToken)
			if time.Since(began) > limit {
				r.t.Fatalf("machine %s does not serve within %v of OK: %v", machine, limit, err)
			}
			return err
		})
	}
}

// launch begins the command on a host.
func (r *rescue) launch(h *Host) { r.launchWith(h, "", "file://"+r.bucket) }

// tripwire is an output that ends its command at a text.
type tripwire struct {
	*attempt
	text string
}

func (w tripwire) Write(p []byte) (int, error) {
	if w.text != "" && strings.Contains(string(p), w.text) {
		w.kill()
	}
	return w.complaints.Write(p)
}

// launchWith is launch for a source. The command is killed when it says last, unless that is empty.
func (r *rescue) launchWith(h *Host, last string, source ...string) {
	process, own := r.Network.Start(h.IP), server.Config{ID: h.ID}
	if r.Authority != nil {
		r.Authority.Configure(&own)
	}
	h.discoverBy(process, &own)
	line := append([]string{
		"restore", "--cluster", r.name, "--discover", serviceName,
		"--data", h.Path(), "--listen", h.PeerAddr(), "--store.wal.segment", SegmentBytes,
	}, source...)
	ctx, cancel := context.WithCancel(context.Background())
	a := &attempt{interrupt: cancel, done: make(chan exit.Code, 1)}
	a.kill = func() { process.Kill(); cancel() }
	r.running[h] = a
	r.dying.Go(func() { // ends with ctx
		defer a.kill()
		r.parsing.Lock()
		parsed := sync.OnceFunc(r.parsing.Unlock)
		defer parsed()
		s := program.Streams{Out: &a.out, Err: tripwire{a, last}}
		command := restore.NewIn(connect.Env{Streams: s, Connect: connect.Dial}, func(c *server.Config) {
			parsed()
			c.Discovery, c.PeerTLS, c.APITLS, c.APIListen = own.Discovery, own.PeerTLS, own.APITLS, h.API
		})
		a.done <- program.Run(ctx, s, command, line)
	})
}

// collect reports whether a command has printed OK. One that has failed is repeated.
func (r *rescue) collect() (isOK bool) {
	for _, h := range r.named {
		a := r.running[h]
		if a == nil || len(a.done) == 0 {
			continue
		}
		code := <-a.done
		delete(r.running, h)
		if said := a.complaints.String() + a.out.String(); !r.said[said] {
			r.said[said] = true
			r.Note("on %v, exit code %d: %s", h.IP, code,
				strings.ReplaceAll(strings.TrimSpace(said), "\n", " | "))
		}
		if (code == exit.OK) != strings.HasPrefix(a.out.String(), "OK ") {
			r.t.Errorf("got the exit code %d with the output %q", code, &a.out)
		}
		isOK = isOK || code == exit.OK
		r.repeat(h)
	}
	return isOK
}

func (r *rescue) repeat(h *Host) { r.after(r.Between(0, 4*time.Second), func() { r.launch(h) }) }

// interrupt ends the contexts of the commands on some hosts.
func (r *rescue) interrupt(hosts []*Host) (cure func()) {
	for _, h := range hosts {
		if a := r.running[h]; a != nil {
			r.Note("the command on %v is interrupted", h.IP)
			a.interrupt()
		}
	}
	return func() {}
}

// crash kills the nodes and the commands of some hosts.
func (r *rescue) crash(hosts []*Host) (cure func()) {
	r.Note("%v crash", addressesOf(hosts))
	for _, h := range hosts {
		if h.Node == nil {
			continue
		}
		h.Kill() // the host goes on with a copy of its volume, so the command cleans nothing up
		if a := r.running[h]; a != nil {
			a.kill()
			delete(r.running, h)
			r.repeat(h)
		}
	}
	return func() { r.revive(hosts) }
}

// restart stops the nodes of some hosts in order, while the commands go on.
func (r *rescue) restart(hosts []*Host) (cure func()) {
	r.Note("the nodes on %v stop", addressesOf(hosts))
	for _, h := range hosts {
		if h.Node != nil {
			h.Stop()
		}
	}
	return func() { r.revive(hosts) }
}

func (r *rescue) revive(hosts []*Host) {
	for _, h := range hosts {
		if h.Node == nil {
			r.Note("the node on %v starts", h.IP)
			h.Start()
		}
	}
}

// cut cuts each of some hosts off from one other, or from all. The cure ends all cuts.
func (r *rescue) cut(hosts []*Host) (cure func()) {
	others := r.some(Pick(r.World, 1, len(r.named)))
	r.Note("the links between %v and %v are cut", addressesOf(hosts), addressesOf(others))
	for _, h := range hosts {
		for _, other := range others {
			if h != other {
				r.Cut(h.IP, other.IP)
				r.Cut(other.IP, h.IP)
			}
		}
	}
	return func() {
		r.Note("the links work")
		r.Network.Heal()
	}
}
