package discovered

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
)

// lookPeriod is the time between two looks at all nodes.
const lookPeriod = 250 * time.Millisecond

// world is what the sites of a seed share. One goroutine uses it.
type world struct {
	*whole.Cluster // has no nodes of its own
	rand           *rand.Rand
	log            *slog.Logger
	script         string // the file of the machine
	began          time.Time
	story          *strings.Builder
	counts         map[string]int // how often each case was reached
	dying          sync.WaitGroup
	sites          []*site
	paths          int // counts the paths of volumes
}

// site is the hosts that share one configuration.
type site struct {
	*world
	cluster         string
	zones           int // zero: hosts have none
	snapshotEntries int

	names   *names
	hosts   []*host
	volumes []*volume // also those that no host has
	subnet  byte
	ips     byte // counts the addresses that were given out

	users  rules.Users
	ledger *ledger
	truth  truth
}

func (w *world) newSite(cluster string) *site {
	s := &site{
		world: w, cluster: cluster, subnet: byte(10 + len(w.sites)), ledger: newLedger(),
		names: &names{rand: rand.New(rand.NewPCG(w.rand.Uint64(), 0))}, truth: newTruth(),
	}
	w.sites = append(w.sites, s)
	return s
}

// addHost adds a host that is down, and has an empty volume.
func (s *site) addHost() *host {
	h := &host{s: s, ip: s.newIP(), volume: s.newVolume()}
	h.name = fmt.Sprintf("h%d.%d", s.subnet, s.ips)
	if s.zones > 0 {
		h.zone = fmt.Sprint("z", (int(s.ips)+s.rand.IntN(4)/3)%s.zones)
	}
	s.hosts = append(s.hosts, h)
	s.publish()
	return h
}

// dropHost stops a host, and takes it out of the site.
func (s *site) dropHost(h *host) {
	h.stop()
	s.hosts = slices.DeleteFunc(s.hosts, func(o *host) bool { return o == h })
	s.publish()
}

func (s *site) newIP() netip.Addr {
	s.ips++
	return netip.AddrFrom4([4]byte{127, 0, s.subnet, s.ips})
}

func (s *site) newVolume() *volume {
	v := &volume{path: s.newPath(), held: map[string]nodedir.Identity{}}
	s.volumes = append(s.volumes, v)
	return v
}

func (w *world) newPath() string {
	w.paths++
	return filepath.Join(w.Dir, fmt.Sprint("volume", w.paths))
}

// where returns the hosts that match, in random order.
func (s *site) where(matches func(*host) bool) []*host {
	list := slices.DeleteFunc(slices.Clone(s.hosts), func(h *host) bool { return !matches(h) })
	s.rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

func (s *site) shuffled() []*host { return s.where(func(*host) bool { return true }) }

// startAll starts the hosts that are down, at once or within a few seconds.
func (s *site) startAll() {
	most := pick(s.world, time.Millisecond, 500*time.Millisecond)
	for _, h := range s.where((*host).isDown) {
		h.start()
		s.pass(s.upTo(most))
	}
}

// pass lets time pass, while clients write and the rules are checked.
func (w *world) pass(d time.Duration) {
	for ; d > 0; d -= lookPeriod {
		w.Pass(min(d, lookPeriod))
		for _, s := range w.sites {
			s.look()
			s.write()
		}
	}
}

// during runs functions that wait, each for at most a time, and lets time pass meanwhile.
func (w *world) during(limit time.Duration, calls ...func(context.Context)) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	done := make(chan struct{}, len(calls))
	for _, call := range calls {
		w.dying.Go(func() { // ends with ctx
			call(ctx)
			done <- struct{}{}
		})
	}
	for len(done) < len(calls) {
		w.pass(lookPeriod)
	}
}

// operator returns raft-client for the members that run.
func (s *site) operator() *rules.Workload {
	var t rules.Truth
	for _, h := range s.where(s.isMember) {
		t.Nodes = append(t.Nodes, rules.Node{ID: h.id(), API: h.api()})
	}
	dir, err := os.MkdirTemp(s.Dir, "operator")
	s.Check(err)
	c := rules.Config{Dial: s.Dial, Seed: s.rand.Uint64(), Dir: dir, Users: s.users}
	return rules.NewOperator(c, t)
}

// operate runs raft-client once.
func (s *site) operate(words ...any) (out string, err error) {
	operator, fields := s.operator(), strings.Fields(fmt.Sprintln(words...))
	s.during(whole.Patience, func(ctx context.Context) { out, err = operator.Operate(ctx, fields...) })
	s.note("%s: %.400v", strings.Join(fields, " "), err)
	return out, err
}

// note adds a line to the story of the seed.
func (w *world) note(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	fmt.Fprintf(w.story, "%8.3fs  %s\n", time.Since(w.began).Seconds(), line)
	w.log.Info("STORY " + line)
}

func (w *world) count(what string)     { w.counts[what]++ }
func (w *world) chance(p float64) bool { return w.rand.Float64() < p }

// upTo draws a positive time.
func (w *world) upTo(most time.Duration) time.Duration {
	return 1 + time.Duration(w.rand.Int64N(int64(most)))
}

func pick[T any](w *world, from ...T) T { return from[w.rand.IntN(len(from))] }
