package faults

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
)

const (
	// replaceAfter is --replace-after in seeds with healing. The default would cost too much.
	replaceAfter = 25 * time.Second
	// healedName names the machine and the user that exist during an episode of healing.
	healedName = "healed"
)

// healing returns the episode in which a platform replaces hosts, and no operator acts.
func healing() whole.Part {
	p := changing(episode("healing", replaceHosts))
	p.Odds = 85
	p.Prepare = func(w *whole.World) { w.Options.Discovery.ReplaceAfter = replaceAfter }
	begin := p.Strikes[0].Begin
	p.Strikes[0].Weight = 60
	p.Strikes[0].Begin = func(w *whole.World) bool {
		hasWrongClock := func(n rules.Node) bool { return n.Clock != 0 }
		mayBeUnhealthy := slices.ContainsFunc(w.Truth.Nodes, hasWrongClock) || w.Truth.BackupsFail
		return !mayBeUnhealthy && begin(w)
	}
	return p
}

// platform destroys and starts hosts, and writes to a machine of its own before each fault.
type platform struct {
	*whole.Site
	writes int
}

// replaceHosts replaces up to three hosts of a site at rest, each as soon as /safez passes. Beside
// a machine with one replica that never happens, so only the expendable host is replaced.
func replaceHosts(s *whole.Site, expendable *whole.Host) {
	p := platform{Site: s}
	s.CreateMachine(healedName, string(scripting.Default().Text), 3)
	isSingle := func(g *directory.Group) bool { return len(g.Replicas) == 1 }
	hasSingle := slices.ContainsFunc(s.Rest().Groups, isSingle)
	doomed := s.All()[:whole.Pick(s.World, 1, 2, 3, 3)]
	if hasSingle {
		doomed = []*whole.Host{expendable}
	}
	for i, h := range doomed {
		witness := s.Where(func(other *whole.Host) bool { return other != h })[0]
		if !hasSingle {
			s.AwaitSafe(witness)
		}
		switch isLast := i == len(doomed)-1; {
		case isLast && s.Chance(30): // it leaves a spare, and a second one would add voters
			p.silence(h, witness)
		case s.Chance(25):
			p.replaceInPlace(h, witness)
		default:
			p.replace(h, witness)
		}
	}
	s.AwaitHealed()
	if !hasSingle {
		s.AwaitSafe(s.All()[0])
	}
	p.finish()
}

// replace destroys a host, and starts another in its zone. Beside an even number of voters, the new
// host comes second, or it would get a further vote.
func (p *platform) replace(h, witness *whole.Host) {
	startsFirst := len(p.Voters())%2 == 1 && p.Chance(50)
	if startsFirst {
		p.launch(h.Zone)
		p.watch(witness, p.Between(0, 12*time.Second))
	}
	p.destroy(h, witness)
	p.Forget(h.ID)
	if !startsFirst {
		p.watch(witness, p.Between(0, 5*time.Second))
		p.launch(h.Zone)
	}
}

// replaceInPlace destroys a host, and starts an empty one at its address, which gets its id.
func (p *platform) replaceInPlace(h, witness *whole.Host) {
	p.destroy(h, witness)
	h.LoseDisk()
	p.watch(witness, p.Between(0, whole.Pick(p.World, time.Second, replaceAfter+5*time.Second)))
	p.Network.Heal()
	p.Start(h)
}

// silence unplugs a host beside a new one, until about the time at which its replicas move.
func (p *platform) silence(h, witness *whole.Host) {
	End(p.World, "unplug a host", rules.Silent, h.ID)
	back := time.Now().Add(p.MoveAfter() + p.Between(-time.Second, 3*time.Second))
	_ = p.AskSafe(witness) // it may fail
	p.launch(h.Zone)
	p.watch(witness, time.Until(back))
	p.Node(h.ID).State = rules.Running
	p.Tell("the host returns")
	p.Network.Heal()
}

// destroy kills a host, whose connections may stay open, and asks another for /safez at once.
func (p *platform) destroy(h, witness *whole.Host) {
	p.write(witness)
	_ = p.AskSafe(witness)                      // so that it has a recent view
	p.Pass(whole.Pick(p.World, 0, time.Second)) // after which it may survey again at once
	if p.Chance(50) {
		p.Unplug(h.IP)
	}
	p.Kill(h)
	_ = p.AskSafe(witness) // it may fail
}

// launch starts a new host, and waits until it has its id.
func (p *platform) launch(zone string) {
	h := p.NewMember()
	h.Zone = zone
	p.Start(h)
	p.AwaitMember(h.ID, true, "join", h.ID)
}

// watch lets time pass, and asks a host for /safez meanwhile.
func (p *platform) watch(h *whole.Host, d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		_ = p.AskSafe(h) // it may fail
		p.Pass(min(time.Second, time.Until(end)))
	}
}

func (p *platform) write(h *whole.Host) {
	p.Await("write to "+healedName, func() error {
		_, err := p.CallOn(h.ID, healedName, "put", fmt.Sprint(p.writes), "kept")
		return err
	})
	p.writes++
}

// finish reads the writes, drops their machine, and takes a user's rights away.
func (p *platform) finish() {
	for key := range p.writes {
		var value any
		p.Await("read "+healedName, func() (err error) {
			value, err = p.QueryOn(p.All()[0].ID, healedName, "get", fmt.Sprint(key))
			return err
		})
		p.Require(value == "kept", whole.RuleHealed, "write %d is %v", key, value)
	}
	for _, line := range []string{
		"machine drop NAME --confirm NAME", "user add NAME --no-password",
		"role grant NAME write --on-machine *", "role revoke NAME write --on-machine *",
		"user remove NAME",
	} {
		words := strings.Fields(strings.ReplaceAll(line, "NAME", healedName))
		_, err := p.Operate(whole.Patience, words...)
		p.Require(err == nil, whole.RuleHealed, "%v", err)
	}
}
