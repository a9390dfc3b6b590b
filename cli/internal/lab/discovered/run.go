package discovered

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// options select what a seed does.
type options struct {
	seed    uint64
	only    []string // the beginnings and episodes to draw from; none of a kind: all of it
	without []string
	log     slog.Handler
	counts  map[string]int // receives the cases that are reached
}

// withWorld runs steps on a site without hosts. If t fails, it logs the story.
func withWorld(t *testing.T, o options, steps func(*site)) {
	w := &world{
		rand: rand.New(rand.NewPCG(o.seed, 0)), log: slog.New(o.log), story: new(strings.Builder),
		counts: o.counts,
	}
	latency := pick(w, 100*time.Microsecond, time.Millisecond, 10*time.Millisecond)
	whole.Run(t, whole.Options{Seed: o.seed, Latency: latency}, func(t *testing.T, c *whole.Cluster) {
		w.Cluster, w.began, w.script = c, time.Now(), filepath.Join(c.Dir, "words.lua")
		c.Check(os.WriteFile(w.script, []byte(script), 0o600))
		defer w.close(t)
		w.note("seed %d: latency %v", o.seed, latency)
		steps(w.newSite(defaults.Cluster))
	})
}

// withSite runs steps on a site whose nodes wait for init.
func withSite(t *testing.T, o options, steps func(*site)) {
	withWorld(t, o, func(s *site) {
		w := s.world
		s.zones, s.snapshotEntries = pick(w, 0, 0, 2, 3), pick(w, 0, 0, 20)
		for i := range pick(w, 3, 3, 3, 4, 5, 6) {
			s.addHost().isLearner = i >= minVoters && w.chance(0.3)
		}
		w.note("%d zones, snapshot entries %d", s.zones, s.snapshotEntries)
		s.startAll()
		s.pass(w.upTo(3 * time.Second))
		steps(s)
	})
}

// close ends all nodes.
func (w *world) close(t *testing.T) {
	if t.Failed() {
		t.Logf("the story:\n%s", w.story)
	}
	w.Heal()
	for _, s := range w.sites {
		for _, h := range s.hosts {
			h.kill()
		}
	}
	w.dying.Wait()
}

// runSeed forms a cluster, and runs up to three episodes.
func runSeed(t *testing.T, o options) {
	withSite(t, o, func(s *site) {
		s.play(o.draw(s.world, beginnings))
		if s.chance(0.3) {
			s.createMachine()
		}
		if s.chance(0.3) {
			s.enableAccess()
		}
		for range 1 + s.rand.IntN(3) {
			s.play(o.draw(s.world, episodes))
		}
	})
}

// draw returns one of the episodes that the options allow.
func (o options) draw(w *world, from []episode) episode {
	isNamed := func(e episode) bool { return slices.Contains(o.only, e.name) }
	hasNamed := slices.ContainsFunc(from, isNamed)
	return pick(w, slices.DeleteFunc(slices.Clone(from), func(e episode) bool {
		return hasNamed && !isNamed(e) || slices.Contains(o.without, e.name)
	})...)
}

// play runs an episode, and leaves the site at rest, with a host for each member.
func (s *site) play(e episode) {
	s.note("episode %s", e.name)
	s.count(e.name)
	e.run(s)
	s.rest()
	if len(s.orphans()) > 0 {
		s.removeOrphans()
		s.rest()
	}
}

func (s *site) createMachine() {
	const name = "named"
	s.count("named machine")
	_, err := s.operate("machine create", name, "--script", s.script)
	s.Check(err)
	s.ledger.machines = append(s.ledger.machines, name)
}

func (s *site) enableAccess() {
	s.count("access control")
	var users rules.Users
	var err error
	operator := s.operator()
	s.during(whole.Patience, func(ctx context.Context) { users, err = operator.EnableAccess(ctx) })
	s.Check(err)
	s.users = users
	s.note("access control is on")
}
