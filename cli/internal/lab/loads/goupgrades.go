package loads

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/faults"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

const goUpgradesSay = "A command of a machine in Go runs only after every member has had it, and " +
	"then also while a node is down. Each OK has taken effect once, and no refusal has. Only a node " +
	"that was taken back stops, and it names the command."

// goUpgradeLoad upgrades a machine in Go node by node, while clients call all of its commands.
type goUpgradeLoad struct {
	*whole.World
	judge  *rules.Judge
	ledger ledger

	released int                 // the version of the nodes that are not in versions
	versions map[core.NodeID]int // during an upgrade
}

func goUpgrades() []whole.Part {
	l := &goUpgradeLoad{released: 1, versions: map[core.NodeID]int{}}
	return []whole.Part{{
		Name: "go-upgrades", Kind: whole.Work, Odds: 12,
		OnlyBecause: "a machine in Go has no routes or timers",
		Needs:       []whole.Trait{whole.Kept},
		Claims:      []string{whole.DefaultMachine, "the programs of the nodes"},
		Configure: func(_ *whole.World, c *server.Config) {
			version := fmt.Sprint(l.versionOf(c.ID))
			c.Machine = server.Plugin{Name: ledgerName, Options: map[string]string{"version": version}}
		},
		Start: l.start,
		Strikes: []whole.Strike{
			{Name: "upgrade a machine in Go", Weight: 25, AtRest: true, Begin: l.upgrade},
		},
	}}
}

func (l *goUpgradeLoad) versionOf(id core.NodeID) int {
	if version, ok := l.versions[id]; ok {
		return version
	}
	return l.released
}

func (l *goUpgradeLoad) start(w *whole.World) whole.Load {
	l.World, l.judge = w, w.Judge("go-upgrades", goUpgradesSay)
	l.ledger.start(w, l.judge)
	return whole.Load{Tell: l.ledger.follow, Finish: func() []rules.Verdict {
		l.ledger.finish()
		return nil
	}}
}

// upgrade gives all nodes the next version. On the way, it may take a node back.
func (l *goUpgradeLoad) upgrade(w *whole.World) bool {
	if w.Truth.LacksRoom() { // calls may be refused
		return false
	}
	next := l.released + 1
	w.Expect("command_not_enabled", "not_serving") // a node that was taken back warns
	w.Unsettle("upgrade a machine in Go")
	l.ledger.newest.Store(int64(next))
	order := w.Shuffled()
	for i, id := range order {
		if i == len(order)-1 {
			l.checkRefusal(next)
			l.ledger.allowed.Store(int64(next))
		}
		l.restartWith(id, next)
		if i < len(order)-1 && w.Rand.IntN(3) == 0 { // no call has run yet, so the node goes on
			l.restartWith(id, l.released)
			l.restartWith(id, next)
		}
	}
	l.awaitCall(next)
	if w.Rand.IntN(2) == 0 {
		l.takeBack(w.Shuffled()[0], next)
	}
	l.released = next
	clear(l.versions)
	if len(order) > 2 && w.Rand.IntN(2) == 0 {
		l.awaitCall(next)
		w.Rest()
		faults.End(w, "kill one", rules.Killed, w.Shuffled()[0])
		l.awaitCall(next)
	}
	return true
}

// restartWith ends a node, and starts it with a version. The node may lead afterwards.
func (l *goUpgradeLoad) restartWith(id core.NodeID, version int) {
	faults.End(l.World, "replace a program", whole.Pick(l.World, rules.Killed, rules.Stopped), id)
	l.versions[id] = version
	l.Pass(l.Between(0, time.Second) >> l.Rand.IntN(6))
	faults.Restart(l.World, id)
	l.Pass(l.Between(0, 2*time.Second) >> l.Rand.IntN(4))
	if l.Rand.IntN(3) == 0 {
		_, _ = l.Try("cluster transfer", uint64(id)) // the node may be behind, or a learner
		l.Pass(l.Between(0, time.Second))
	}
}

// checkRefusal calls the new command of a version while one member has never had it.
func (l *goUpgradeLoad) checkRefusal(version int) {
	l.Await("a refusal of the new command", func() error {
		err := l.ledger.call(version)
		if errors.Is(err, &core.Failure{Code: core.CodeNotEnabled}) {
			return nil
		}
		return fmt.Errorf("got %w", err)
	})
}

func (l *goUpgradeLoad) awaitCall(version int) {
	l.Await("a call of the new command", func() error { return l.ledger.call(version) })
}

// takeBack runs a node without a command that has run, and then with it again. The node stops
// unless a snapshot covers the calls, in which case the leader may suspend the command.
func (l *goUpgradeLoad) takeBack(id core.NodeID, version int) {
	faults.End(l.World, "take a program back", rules.Killed, id)
	l.versions[id] = version - 1
	err := l.Host(id).TryStart() // the node counts as killed, because it may stop at any time
	l.Pass(l.Between(time.Second, 3*time.Second))
	if err == nil {
		err = l.Host(id).Reap()
	}
	if err != nil {
		isNamed := strings.Contains(err.Error(), fmt.Sprintf("%q", commandOf(version)))
		l.judge.Holds("stops", isNamed && errors.Is(err, core.ErrLacksCommand),
			"node %d has stopped: %v", id, err)
	} else {
		l.Host(id).Kill()
	}
	l.versions[id] = version
	faults.Restart(l.World, id)
	l.awaitCall(version)
}
