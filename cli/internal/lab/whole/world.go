package whole

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// World is a cluster under a plan. It owns the truth about the faults. One goroutine uses it; only
// Operate, Dial and the judges are for all.
type World struct {
	*Cluster // nil during Part.Prepare
	Plan
	Options Options // for Part.Prepare to change

	Truth rules.Truth
	Rand  *rand.Rand // new for each call of a part
	// Users has the credentials for all clients, if a part has turned access control on.
	Users rules.Users
	// Replicas has the number of replicas that each named machine must have at rest. A part that
	// changes a number for good sets it, or deletes it if it cannot know.
	Replicas map[string]int
	// BackupDir has a directory of scheduled backups for each Cluster.Name; empty: there are none.
	BackupDir string
	// IsSlow says that links or machines are so slow that requests may time out, until Heal.
	IsSlow bool
	// Round is about the present round.
	Round Round

	start    time.Time
	story    strings.Builder
	struck   map[string]int // by the name of the strike
	newest   core.NodeID    // the highest id so far
	lastIP   netip.Addr     // see NewIP
	echoAddr string         // where rules.EchoService listens
	parsing  sync.Mutex     // see rules.Config
	operator *rules.Workload
	machines []*Machine
	allowed  []string // see Allow
	loads    []Load
	alarms   replayAlarms
	judges   []*rules.Judge

	onHeal, afterHeal, cleanups []func()
	isUnsettled                 bool // the round has to end with Rest
}

// Pick returns one of some values.
func Pick[T any](w *World, from ...T) T { return from[w.Rand.IntN(len(from))] }

// Between returns a time from least to most.
func (w *World) Between(least, most time.Duration) time.Duration {
	return least + time.Duration(w.Rand.Int64N(int64(most-least)))
}

// Note adds a line to the story of the seed.
func (w *World) Note(format string, args ...any) {
	var at time.Duration
	if w.Cluster != nil {
		at = time.Since(w.start)
	}
	fmt.Fprintf(&w.story, "%8.3fs  %s\n", at.Seconds(), fmt.Sprintf(format, args...))
}

// Tell passes the truth to the loads, and adds it to the story.
func (w *World) Tell(event string) {
	w.operator.Tell(w.Truth)
	for _, l := range w.loads {
		if l.Tell != nil {
			l.Tell(w.Truth)
		}
	}
	w.Note("%s: %v", event, w.Truth)
}

// Unsettle is Tell for the beginning of work that outlasts Heal. The truth is vague until the
// round ends.
func (w *World) Unsettle(event string) {
	w.Truth.IsVague, w.isUnsettled = true, true
	w.Tell(event)
}

// Expect allows findings of cluster why until the round ends. Call it before Tell.
func (w *World) Expect(causes ...string) {
	w.Truth.Causes, w.isUnsettled = append(w.Truth.Causes, causes...), true
}

// Allow allows findings for the rest of the seed. Call it before Tell.
func (w *World) Allow(causes ...string) {
	w.allowed, w.Truth.Causes = append(w.allowed, causes...), append(w.Truth.Causes, causes...)
}

// Explains reports whether a part may have caused a finding of a report that has just ended, or the
// disks or the logs bear it out.
func (w *World) Explains(f diagnose.Finding) bool {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	return w.Truth.Allows(f) || w.operator.Confirms(ctx, f)
}

// Judge returns the judge of a rule, whose verdict is part of the result.
func (w *World) Judge(rule, says string) *rules.Judge {
	for _, j := range w.judges {
		if j.Verdict().Rule == rule {
			return j
		}
	}
	w.judges = append(w.judges, rules.NewJudge(rule, says, w.start))
	return w.judges[len(w.judges)-1]
}

// Cleanup has f called when the seed ends, however that happens. The last comes first.
func (w *World) Cleanup(f func()) { w.cleanups = append(w.cleanups, f) }

// Clients returns the configuration of a workload, with a seed and a directory of its own.
func (w *World) Clients() rules.Config {
	dir, err := os.MkdirTemp(w.Dir, "clients")
	w.Check(err)
	return rules.Config{
		Dial: w.Dial, Seed: w.Rand.Uint64(), Dir: dir, Users: w.Users, Parsing: &w.parsing,
		WasDiskLow: w.WasDiskLow,
	}
}

// SetUsers makes the operator and all later clients use credentials.
func (w *World) SetUsers(u rules.Users) {
	w.Users = u
	w.operator = rules.NewOperator(w.Clients(), w.Truth)
}

// Operate runs raft-client as an admin for at most a time, and returns its standard output. It is
// given all members, unless the words have --endpoints.
func (w *World) Operate(limit time.Duration, words ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	w.Order(words...)
	return w.operator.Operate(ctx, words...)
}

// commandTime bounds a command of Try, whose work may continue.
const commandTime = 6 * time.Second

// Try runs raft-client with the fields of some words, and adds the outcome to the story.
func (w *World) Try(words ...any) (string, error) {
	fields := strings.Fields(fmt.Sprintln(words...))
	out, err := w.Operate(commandTime, fields...)
	if err != nil {
		w.Note("  %.400v", strings.Join(strings.Fields(err.Error()), " "))
	} else {
		w.Note("  %s: OK", strings.Join(fields, " "))
	}
	return out, err
}

// Must repeats Try until the command succeeds.
func (w *World) Must(words ...any) (out string) {
	w.Await(strings.TrimSpace(fmt.Sprintln(words...)), func() (err error) {
		if out, err = w.Try(words...); err != nil {
			w.Pass(time.Second)
		}
		return err
	})
	return out
}

// IDs returns the members.
func (w *World) IDs() (ids []core.NodeID) {
	for _, n := range w.Truth.Nodes {
		ids = append(ids, n.ID)
	}
	return ids
}

// Node returns the truth about a member, or nil.
func (w *World) Node(id core.NodeID) *rules.Node {
	for i := range w.Truth.Nodes {
		if w.Truth.Nodes[i].ID == id {
			return &w.Truth.Nodes[i]
		}
	}
	return nil
}

// Shuffled returns the members in random order, half of the time with the leader of a machine
// first.
func (w *World) Shuffled() []core.NodeID {
	ids := w.IDs()
	w.Rand.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
	machine := core.DefaultMachine
	if len(w.machines) > 0 && w.Rand.IntN(3) > 0 {
		machine = Pick(w, w.machines...).Name
	}
	if w.Rand.IntN(2) == 0 {
		at := slices.Index(ids, cmp.Or(w.LeaderOf(machine), ids[0]))
		ids[0], ids[at] = ids[at], ids[0]
	}
	return ids
}
