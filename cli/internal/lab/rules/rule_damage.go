package rules

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// Damage is what followed after files of some nodes were damaged.
type Damage struct {
	At      time.Time
	What    string // for messages
	Machine string // the named machine that the files belong to; empty: none, or not only one

	Refusal  error // why a node did not start
	Stalled  error // why another machine that has a majority took no write
	Unhealed error // why the replicas were not all voters with equal states in the end

	// Before and After have the disk of each replica of a named machine.
	Before, After map[Replica]core.DiskID
	// Found and Deleted are the replicas that a node has logged as damaged, and as deleted for that.
	Found, Deleted []Replica
	// Needed are those of Found without which the machine had no majority for some time, and Kept
	// those that the status showed as damaged after that time. Why is the output of cluster why then.
	Needed, Kept []Replica
	Why          string
}

// Replica identifies a replica of a named machine.
type Replica struct {
	Machine string
	Node    core.NodeID
}

// Ledgers is a workload that writes to several machines with Script(1), and judges what damage does
// to them. One goroutine calls its methods.
type Ledgers struct {
	*Workload // of core.DefaultMachine
	all       map[string]*Workload
	damages   []Damage
}

// StartLedgers starts clients on the default machine and on some others. They use the members of t
// until Follow names others.
func StartLedgers(c Config, t Truth, names ...string) *Ledgers {
	l := &Ledgers{all: map[string]*Workload{}}
	for _, name := range append([]string{core.DefaultMachine}, names...) {
		c.Seed += 1 << 32
		l.startOn(name, c, t)
	}
	l.Workload = l.all[core.DefaultMachine]
	return l
}

func (l *Ledgers) startOn(name string, c Config, t Truth) {
	l.all[name] = StartWriter(c, t, name).Workload
}

// Write makes a write with a note through a node, and repeats it until one is acknowledged.
func (l *Ledgers) Write(machine, note string, at Node) error {
	w := l.all[machine]
	c := w.newCaller(nil)
	defer c.close()
	if _, err := c.insist(at, func() Request { return w.write(quoted(note)) }); err != nil {
		return fmt.Errorf("machine %s: %w", machine, err)
	}
	return nil
}

// Note records a damage once it is over.
func (l *Ledgers) Note(d Damage) { l.damages = append(l.damages, d) }

// Stop ends the clients.
func (l *Ledgers) Stop() {
	for _, w := range l.all {
		w.clients.stop()
	}
}

// Check is called after Stop, once all faults are healed. It reads the ledgers, and returns the
// verdict on the writes of each machine, and that on the damages.
func (l *Ledgers) Check() []Verdict {
	return append(l.CheckWrites(), checkDamages(l.history.Start, l.damages))
}

// CheckWrites is Check without the verdict on the damages.
func (l *Ledgers) CheckWrites() (verdicts []Verdict) {
	for _, name := range slices.Sorted(maps.Keys(l.all)) {
		verdicts = append(verdicts, l.End(name, true))
	}
	return verdicts
}

func checkDamages(start time.Time, damages []Damage) Verdict {
	v := Verdict{
		Rule: "damage", Judged: map[string]int{}, start: start,
		Says: "Damage to one replica costs that replica only. It is reported, and replaced under a new " +
			"disk id once a majority works without it.",
	}
	for _, d := range damages {
		v.judge("repairs", d.Unhealed == nil, d.At, "%s: %v", d.What, d.Unhealed)
		if d.Machine != "" {
			checkCost(&d, &v)
		}
		for _, r := range d.Deleted {
			v.judge("new disks", d.Unhealed != nil || d.After[r] != d.Before[r], d.At,
				"%s: %v was deleted, and still has the disk %v", d.What, r, d.Before[r])
			v.judge("reports in the log", slices.Contains(d.Found, r), d.At,
				"%s: %v was deleted, and the log names no damage", d.What, r)
		}
		for _, r := range d.Needed {
			v.judge("needed copies", slices.Contains(d.Kept, r), d.At,
				"%s: the machine has no majority, and the status does not show %v as damaged", d.What, r)
			v.judge("findings", strings.Contains(d.Why, fmt.Sprint("node ", r.Node, " does not")) &&
				strings.Contains(d.Why, "damaged"), d.At, "%s: cluster why prints %s", d.What, d.Why)
		}
	}
	return v
}

// checkCost checks that damage to the files of one machine has left the others alone.
func checkCost(d *Damage, v *Verdict) {
	v.judge("starts", d.Refusal == nil, d.At, "%s: %v", d.What, d.Refusal)
	v.judge("other machines", d.Stalled == nil, d.At, "%s: %v", d.What, d.Stalled)
	for r, disk := range d.After {
		v.judge("votes", disk == d.Before[r] || r.Machine == d.Machine && slices.Contains(d.Deleted, r),
			d.At, "%s: %v has lost its vote", d.What, r)
	}
}
