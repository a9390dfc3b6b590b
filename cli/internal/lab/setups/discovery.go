package setups

import (
	"maps"
	"os"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// withoutDiscovery has the parts that cannot run with discovery, and why. The parts that require
// one of these cannot either.
var withoutDiscovery = map[string]string{
	"advice": "its operator starts nodes with --id, --peers and --join; the advice on discovery has " +
		"its cases in package whole",
}

// FounderSteps is more than the changes of its disk with which a founder forms a cluster.
const FounderSteps = 220

// beginnings are the ways in which waiting nodes are formed into a cluster.
var beginnings = map[string]func(*whole.Site){
	"init":              (*whole.Site).MustInit,
	"init together":     initTogether,
	"init misled":       initMisled,
	"init founder lost": loseFounder,
	killsFounder: func(s *whole.Site) {
		InitKilled(s, s.Founder(), 1+s.Rand.IntN(FounderSteps))
	},
	killsAny: func(s *whole.Site) { InitKilled(s, s.All()[0], 1+s.Rand.IntN(60)) },
}

// The beginnings that need fuses.
const killsFounder, killsAny = "init founder killed", "init any killed"

// discovery runs the nodes with discovery, and forms their cluster in one of the beginnings.
func discovery() whole.Part {
	return whole.Part{
		Name: whole.WithDiscovery, Odds: 25, Excludes: withoutDiscovery,
		Prepare: func(w *whole.World) {
			name := whole.Pick(w, slices.Sorted(maps.Keys(beginnings))...)
			w.Note("the cluster is formed by %s", name)
			w.Options.Discovery = &whole.Discovery{
				Form: beginnings[name], HasFuses: name == killsFounder || name == killsAny,
			}
		},
		Configure: func(w *whole.World, c *server.Config) {
			isFirst := w.Site.Directories() == 0 && int(c.ID) <= w.Options.Nodes
			if isFirst && c.ID > whole.MinVoters && (w.Seed+uint64(c.ID))%3 == 0 {
				w.Host(c.ID).IsLearner = true
			}
		},
	}
}

// sharedTLS gives nodes with discovery the shared certificate, for peers and clients.
func sharedTLS() whole.Part {
	return whole.Part{
		Name: "shared-tls", Odds: 40, Given: whole.WithDiscovery,
		Prepare: func(w *whole.World) { w.Options.Discovery.HasTLS = true },
	}
}

// initTogether runs init on several hosts at almost the same time. Exactly one succeeds.
func initTogether(s *whole.Site) {
	most := whole.Pick(s.World, 1, 10*time.Millisecond, 3*time.Second)
	var waits []func() error
	for _, h := range s.All()[:2+s.Rand.IntN(2)] {
		wait, _ := s.Init(h, s.Between(0, most), whole.Patience)
		waits = append(waits, wait)
	}
	var left []error
	for _, wait := range waits {
		if err := wait(); !whole.IsRefusal(err) {
			left = append(left, err)
		}
	}
	s.Require(len(left) == 1 && left[0] == nil, whole.RuleHistory,
		"beside refusals, the calls of init return %v", left)
}

// initMisled runs init while a host is down, or DNS lies, and again if that is refused.
func initMisled(s *whole.Site) {
	if s.Chance(30) {
		s.Stop(s.All()[0])
		mustRefuse(s, "a host is down")
	} else {
		s.Mislead(whole.Pick(s.World, whole.Nothing, whole.Subset, whole.Subset))
		s.Pass(s.Between(0, time.Second))
		_ = s.TryInit() // it may succeed
	}
	s.Mislead(whole.Truthful)
	completeInit(s)
}

func mustRefuse(s *whole.Site, while string) {
	err := s.TryInit()
	s.Require(whole.IsRefusal(err), whole.RuleHistory, "init returns %v while %s", err, while)
}

// completeInit starts all hosts, and runs init unless that has begun a cluster.
func completeInit(s *whole.Site) {
	s.StartAll()
	if s.Directories() == 0 {
		s.MustInit()
	}
}

// InitKilled kills a host at a change of its disk during init. It reports whether it came to that.
func InitKilled(s *whole.Site, h *whole.Host, step int) (isKilled bool) {
	s.Note("host %v is to be killed at step %d", h.IP, step)
	h.KillAt(step)
	wait, _ := s.Init(s.All()[0], 0, whole.Pick(s.World, 4*time.Second, 10*time.Second))
	_ = wait() // it may fail
	s.Defuse()
	isKilled = h.Node == nil
	if isKilled && s.Chance(30) {
		mustRefuse(s, "a host is down")
	}
	completeInit(s)
	return isKilled
}

// loseFounder gives the founder an empty volume after others have joined it, but before they vote.
// Nothing is served until the operator has cleared all directories, and run init again.
func loseFounder(s *whole.Site) {
	founder := s.Founder()
	defer s.InitUntil(2)()
	s.Kill(founder)
	founder.LoseDisk()
	s.Start(founder)
	s.Pass(s.Between(0, 20*time.Second))
	mustRefuse(s, "the founder is lost")
	s.Kill(s.Hosts...)
	s.EndUnformed()
	for _, h := range s.Hosts {
		h.LoseDisk()
	}
	s.Check(os.RemoveAll(s.BackupDir)) // or a restore would find two clusters there
	completeInit(s)
}
