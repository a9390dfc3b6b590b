package discovered

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// founderSteps is more than the changes of its disk with which a founder forms a cluster.
const founderSteps = 220

// beginnings are the ways in which the waiting nodes of a site are formed into a cluster.
var beginnings = []episode{
	{"init", func(s *site) { s.mustInit() }},
	{"init-together", (*site).initTogether},
	{"init-misled", (*site).initMisled},
	{"init-killed", func(s *site) { s.initKilled(s.founder(), 1+s.rand.IntN(founderSteps)) }},
	{"init-founder-lost", (*site).loseFounder},
	{"init-joiner-killed", func(s *site) { s.initKilled(s.shuffled()[0], 1+s.rand.IntN(60)) }},
}

// initOn returns a function that runs init on a host, whose node need not run.
func (s *site) initOn(h *host, after time.Duration, result *error) func(context.Context) {
	network := s.Network.Start(h.ip)
	c := h.config(network)
	return func(ctx context.Context) {
		defer network.Kill()
		time.Sleep(after)
		_, *result = server.Init(ctx, c)
	}
}

// init runs init on any host.
func (s *site) init() (err error) {
	before := s.directories()
	s.during(whole.Patience, s.initOn(s.shuffled()[0], 0, &err))
	s.note("init: %v", err)
	if before == 0 && isRefusal(err) {
		s.require(s.directories() == 0, ruleHistory, "init has begun a cluster, but says: %v", err)
	}
	return err
}

// isRefusal reports whether an error of init says that nothing was changed.
func isRefusal(err error) bool {
	return errors.Is(err, server.ErrClusterExists) ||
		err != nil && strings.HasPrefix(err.Error(), "no cluster was formed")
}

func (s *site) mustInit() {
	err := s.init()
	s.require(err == nil, ruleRest, "init fails: %v", err)
}

// directories counts the directories of nodes on all hosts.
func (s *site) directories() (n int) {
	for _, h := range s.hosts {
		n += len(h.volume.identities())
	}
	return n
}

// founder returns the host that init chooses.
func (s *site) founder() *host {
	return slices.MinFunc(s.where(func(h *host) bool { return !h.isLearner }), func(a, b *host) int {
		return strings.Compare(string(a.peerAddr()), string(b.peerAddr()))
	})
}

// initTogether runs init on several hosts at almost the same time. Exactly one succeeds.
func (s *site) initTogether() {
	results := make([]error, 2+s.rand.IntN(2))
	most := pick(s.world, 1, 10*time.Millisecond, 3*time.Second)
	var calls []func(context.Context)
	for i, h := range s.shuffled()[:len(results)] {
		calls = append(calls, s.initOn(h, s.upTo(most), &results[i]))
	}
	s.during(whole.Patience, calls...)
	s.note("init: %v", results)
	left := slices.DeleteFunc(slices.Clone(results), isRefusal)
	s.require(len(left) == 1 && left[0] == nil, ruleHistory, "the calls of init return %v", results)
}

// initMisled runs init while a host is down, or DNS lies, and again if that is refused.
func (s *site) initMisled() {
	if s.chance(0.3) {
		s.shuffled()[0].stop()
		err := s.init()
		s.require(isRefusal(err), ruleHistory, "init returns %v while a host is down", err)
	} else {
		s.mislead(pick(s.world, nothing, subset, subset))
		s.pass(s.upTo(time.Second))
		_ = s.init() // it may succeed
	}
	s.mislead(truthful)
	s.startAll()
	if s.directories() == 0 {
		s.mustInit()
	}
}

// initKilled kills a host at a change of its disk during init. It reports whether it came to that.
func (s *site) initKilled(h *host, step int) (isKilled bool) {
	s.note("%v is to be killed at step %d", h, step)
	h.process.fuse.Store(int64(step))
	var err error
	s.during(pick(s.world, 4*time.Second, 10*time.Second), s.initOn(s.shuffled()[0], 0, &err))
	s.note("init: %v", err)
	s.defuse()
	isKilled = h.isDown()
	if isKilled && s.chance(0.3) {
		err := s.init()
		s.require(isRefusal(err), ruleHistory, "init returns %v while %v is down", err, h)
	}
	s.startAll()
	if s.directories() == 0 {
		s.mustInit()
	}
	return isKilled
}

// initUntil begins init, and waits until some hosts have directories. The result ends that command.
func (s *site) initUntil(directories int) context.CancelFunc {
	init := s.initOn(s.shuffled()[0], 0, new(error))
	ctx, cancel := context.WithCancel(context.Background())
	s.dying.Go(func() { init(ctx) }) // ends with ctx
	s.await(restTime, func() error {
		if n := s.directories(); n < directories {
			return fmt.Errorf("%d hosts have a directory, want %d", n, directories)
		}
		return nil
	})
	return cancel
}

// loseFounder gives the founder an empty volume after others have joined it, but before they vote.
// Nothing is served until the operator has cleared all directories, and run init again.
func (s *site) loseFounder() {
	founder := s.founder()
	defer s.initUntil(2)()
	founder.kill()
	founder.volume = s.newVolume()
	founder.start()
	s.pass(s.upTo(20 * time.Second))
	again := s.init()
	s.require(isRefusal(again), ruleHistory, "a second init returns %v", again)
	s.require(s.ledger.total() == 0, ruleForming, "a write is acknowledged without the founder")
	s.killAll()
	s.truth.highest = 0
	for _, h := range s.hosts {
		h.volume = s.newVolume()
	}
	s.startAll()
	s.mustInit()
}

// defuse cancels the kills that have not happened.
func (s *site) defuse() {
	for _, h := range s.where((*host).isUp) {
		h.process.fuse.Store(0)
	}
	s.pass(time.Millisecond)
}

// initAgain runs init in a cluster that exists, while some hosts are down or have empty volumes.
func (s *site) initAgain() {
	hosts, volumes := s.shuffled(), map[*host]*volume{}
	if s.chance(0.7) { // the others have no leader, and the empty ones wait
		for _, h := range hosts {
			h.stop()
		}
		for _, h := range hosts[1+s.rand.IntN(len(hosts)-1):] {
			volumes[h], h.volume = h.volume, s.newVolume()
			h.start()
		}
		if s.chance(0.5) {
			hosts[0].start()
		}
	}
	before, err := s.directories(), s.init()
	s.require(isRefusal(err) && s.directories() == before, ruleHistory, "init returns %v", err)
	for _, h := range hosts {
		if volumes[h] != nil {
			h.stop()
			h.volume = volumes[h]
		}
	}
	s.startAll()
}
