package whole

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// operation runs a command with arguments that it draws, and with the steps that the manual asks
// for before and after it.
type operation struct {
	name   string // the command, and the flag that sets it apart from other operations
	weight int
	run    func(*operatedWorld)
}

// operations are what the operator does.
var operations = []operation{
	{"machine create", 14, (*operatedWorld).createOne},
	{"machine restore", 6, (*operatedWorld).restoreMachine},
	{"machine set", 8, (*operatedWorld).set},
	{"machine drop", 6, func(w *operatedWorld) { w.drop(w.anyMachine()) }},
	{"cluster drain", 24, (*operatedWorld).drain},
	{"cluster drain --cancel", 8, func(w *operatedWorld) {
		w.cancelDrain(pick(w.r, append(slices.Clone(w.drained), w.anyNode())...))
	}},
	{"cluster rebalance", 10, func(w *operatedWorld) { w.move("", "cluster rebalance --wait 2s") }},
	{"cluster rebalance --cancel", 3, line("cluster rebalance --cancel --wait 2s")},
	{"cluster transfer", 10, func(w *operatedWorld) {
		name := w.anyOrDefault()
		w.move(name, fmt.Sprint("cluster transfer ", w.holder(name), " --on-machine ", name))
	}},
	{"cluster resync", 14, (*operatedWorld).resync},
	{"cluster add", 4, (*operatedWorld).add},
	{"cluster promote", 2, func(w *operatedWorld) { w.command("cluster promote", w.anyNode()) }},
	{"cluster demote", 2, func(w *operatedWorld) {
		if w.rest() != nil && w.hasSpareVoter() {
			w.command("cluster demote --force", w.anyNode())
		}
	}},
	{"cluster address", 2, (*operatedWorld).changeAddress},
	{"cluster remove", 4, (*operatedWorld).remove},
	{"cluster remove --force", 10, (*operatedWorld).removeByForce},
	{"cluster recover", 6, (*operatedWorld).recoverMachine},
	{"rejoin", 10, (*operatedWorld).rejoin},
	{"cluster admit", 1, func(w *operatedWorld) { w.command("cluster admit", w.anyNode()) }},
	{"cluster upgrade", 2, line("cluster upgrade --wait 2s")},
	{"cluster snapshot save", 2, func(w *operatedWorld) {
		w.command("cluster snapshot save --all --force", filepath.Join(w.Dir, "all.snap"))
	}},
	{"script push", 2, (*operatedWorld).push},
	{"script rollback", 1, onMachine("script rollback")},
	{"script cancel", 1, onMachine("script cancel")},
	{"script upgrade", 1, onMachine("script upgrade")},
	{"calls resume", 1, onMachine("calls resume")},
	{"user add", 1, line(addUser)},
	{"user password", 1, line(addUser, "user password ann --no-password")},
	{"user quota", 1, line(addUser, "user quota ann --requests 10")},
	{"user remove", 1, line(addUser, "user remove ann")},
	{"role grant", 1, line(addUser, "role grant ann write")},
	{"role revoke", 1, line(addUser, "role revoke ann read")},
	{"token create", 1, line(addUser, "token create ann")},
	{"access disable", 1, line("access disable")},
}

const (
	addUser = "user add ann --role read --no-password"
	// maxMachines and maxMembers bound the cost of a seed.
	maxMachines, maxMembers = 4, 6
)

// line returns an operation that runs command lines.
func line(lines ...string) func(*operatedWorld) {
	return func(w *operatedWorld) {
		for _, l := range lines {
			w.command(l)
		}
	}
}

// onMachine returns an operation that runs a command on any machine.
func onMachine(command string) func(*operatedWorld) {
	return func(w *operatedWorld) { w.command(command, "--on-machine", w.anyOrDefault()) }
}

// movers name the operations that begin moves.
var movers = []string{"cluster drain", "cluster rebalance", "cluster transfer"}

// drawOperation draws by the weights; after moves that have not ended, among those that begin more.
func (w *operatedWorld) drawOperation() operation {
	var lots []operation
	for _, o := range operations {
		if !w.isStuck || slices.Contains(movers, o.name) {
			lots = append(lots, slices.Repeat([]operation{o}, o.weight)...)
		}
	}
	o := pick(w.r, lots...)
	w.isStuck = false
	w.faults[o.name]++
	return o
}

// scriptFile writes a version of the ledger, which may declare the service.
func (w *operatedWorld) scriptFile(version int, calls bool) string {
	text := rules.Script(version)
	if calls {
		text = `local bank = service("bank")` + "\n" + text
	}
	path := filepath.Join(w.Dir, fmt.Sprintf("ledger-%d-%t.lua", version, calls))
	w.check(os.WriteFile(path, []byte(text), 0o600))
	return path
}

func (w *operatedWorld) push() {
	name := w.anyOrDefault()
	w.versions++
	w.command("script push", w.scriptFile(1+w.versions, w.machines[name]), "--on-machine", name)
}

// newMachine is a machine that the operator is about to create or restore.
type newMachine struct {
	name     string
	replicas int
	calls    bool // its script declares the service
	words    []string
}

// drawMachine returns a machine with a new name. The caller completes its command line.
func (w *operatedWorld) drawMachine(verb string, calls bool) newMachine {
	w.names++
	m := newMachine{name: fmt.Sprint("m", w.names), replicas: pick(w.r, 1, 3, 3), calls: calls}
	m.words = []string{"machine", verb, m.name, "--replicas", fmt.Sprint(m.replicas)}
	if calls { // a node without the service refuses the script
		at := slices.IndexFunc(w.truth.Nodes, func(n rules.Node) bool {
			return !slices.Contains(w.lacking, n.ID)
		})
		m.words = append(m.words, "--endpoints", w.truth.Nodes[max(at, 0)].API)
	}
	return m
}

func (w *operatedWorld) createOne() { w.create(1) }

func (w *operatedWorld) createSeveral() { w.create(2 + w.r.IntN(2)) }

// create creates machines at the same time, and starts their clients.
func (w *operatedWorld) create(n int) {
	w.makeRoom()
	machines, outcomes := make([]newMachine, n), make([]outcome, n)
	var running sync.WaitGroup
	for i := range machines {
		m := w.drawMachine("create", w.r.IntN(2) == 0)
		m.words = append(m.words, "--script", w.scriptFile(1, m.calls))
		machines[i] = m
	}
	isFresh := w.isFresh()
	if !slices.ContainsFunc(machines, func(m newMachine) bool { return m.calls }) {
		_, free := w.fillDisk()
		defer free()
	}
	for i, m := range machines {
		after := w.between(0, 20*w.options.Latency)
		running.Go(func() { // ends with commandTime
			time.Sleep(after)
			outcomes[i], _ = w.attempt(m.words...)
		})
	}
	running.Wait()
	for i, m := range machines {
		w.created(m, outcomes[i], isFresh)
		if outcomes[i].err == nil {
			w.clients.Add(m.name)
		}
	}
}

// restoreMachine saves a machine, and restores the file under a new name.
func (w *operatedWorld) restoreMachine() {
	from, file := w.anyMachine(), filepath.Join(w.Dir, "one.snap")
	m := w.drawMachine("restore", w.machines[from])
	if w.command("cluster snapshot save --force --on-machine", from, file).err == nil {
		w.makeRoom()
		isFresh := w.isFresh()
		o, _ := w.attempt(append(m.words, file)...)
		w.created(m, o, isFresh)
	}
}

// isFresh reports whether a fault has begun or ended too recently for the cluster to know.
func (w *operatedWorld) isFresh() bool { return time.Since(w.faultAt) < downTime }

func (w *operatedWorld) makeRoom() {
	if len(w.machines) >= maxMachines {
		w.drop(w.anyMachine())
	}
}

// created records the outcome of a creation.
func (w *operatedWorld) created(m newMachine, o outcome, isFresh bool) {
	w.record(o)
	d := w.directory()
	if o.code != directory.CodeInvalid {
		w.machines[m.name] = m.calls
	}
	if w.isFaulty || d == nil {
		return
	}
	c := rules.Creation{
		At: time.Now(), Line: o.line, Want: m.replicas, Code: o.code, IsFresh: isFresh,
		Group: d.Find(m.name, directory.Ready),
	}
	for _, id := range w.ids() {
		if n, _ := d.Node(id); !n.Draining && !slices.Contains(w.drained, id) {
			fits := id != w.full && !(m.calls && slices.Contains(w.lacking, id))
			c.Nodes = append(c.Nodes, rules.Candidate{ID: id, Zone: w.zone(id), Fits: fits})
		}
	}
	w.seen.Creations = append(w.seen.Creations, c)
}

func (w *operatedWorld) drop(name string) outcome {
	if name == core.DefaultMachine {
		return outcome{}
	}
	w.endClients(name, false)
	o := w.command("machine drop --wait 2s --confirm", name, name)
	if o.err == nil || o.code == directory.CodeNotFound {
		delete(w.machines, name)
	}
	return o
}

// set changes the number of replicas of a machine, or sets a size limit that it does not reach.
func (w *operatedWorld) set() {
	flag := pick(w.r, "--replicas 1", "--replicas 3", "--replicas 3", "--max-size 64MiB")
	if name := w.anyMachine(); name != core.DefaultMachine || strings.Contains(flag, "size") {
		w.command("machine set --wait 2s", name, flag)
	}
}

// holder returns a member, and if possible one with a replica of a machine.
func (w *operatedWorld) holder(name string) core.NodeID {
	ids := w.shuffled()
	if d := w.directory(); d != nil && d.Find(name, directory.Ready) != nil {
		on := d.Find(name, directory.Ready).Replicas
		at := slices.IndexFunc(ids, func(id core.NodeID) bool { return slices.Contains(on, id) })
		return ids[max(at, 0)]
	}
	return ids[0]
}

// resync replaces the state of some replicas of a machine, while clients write without a pause.
func (w *operatedWorld) resync() {
	name := w.anyOrDefault()
	for range 3 {
		id, stop := w.holder(name), func() {}
		if w.clients.Has(name) {
			stop = w.clients.Rush(name)
		}
		w.command("cluster resync", id, "--on-machine", name)
		stop()
		if w.isFaulty {
			return
		}
	}
	w.awaitResync(name)
}

// awaitResync resyncs a replica of a cluster at rest, under light writes. Each attempt is shorter
// than a resync, and waits for the one that is under way.
func (w *operatedWorld) awaitResync(name string) {
	if w.rest() == nil || !w.clients.Has(name) {
		return
	}
	words := []string{"cluster", "resync", fmt.Sprint(w.holder(name)), "--on-machine", name}
	o := outcome{code: "timeout"}
	for end := time.Now().Add(resyncTime); o.code == "timeout" && time.Now().Before(end); {
		o, _ = w.attempt(words...)
	}
	w.record(o)
	c := &w.seen.Commands[len(w.seen.Commands)-1]
	c.IsUnanswered = o.code == "timeout"
}

func (w *operatedWorld) drain() {
	id := w.anyNode()
	if w.move("", fmt.Sprint("cluster drain ", id, " --wait 2s")).err == nil {
		w.drained = append(w.drained, id)
	}
}

func (w *operatedWorld) cancelDrain(id core.NodeID) {
	w.drained = slices.DeleteFunc(w.drained, func(other core.NodeID) bool { return other == id })
	if w.command("cluster drain --cancel --wait 2s", id).err != nil && w.isFaulty {
		w.mend() // or the request could arrive after the next drain
		w.Pass(time.Second)
	}
}

// move runs a command that begins moves, of one machine or, without a name, of any. If other moves
// are in its way, it repeats the command once the cluster had the time to see whether they can end.
func (w *operatedWorld) move(name, line string) outcome {
	if name == "" && !w.isFaulty && w.r.IntN(3) == 0 {
		w.endNodeOfMove(line)
	}
	earlier, free := w.fillDisk()
	o := w.command(line)
	if earlier != nil {
		w.seen.FullDisks = append(w.seen.FullDisks, rules.FullDisk{
			At: time.Now(), Line: line, Node: w.full, Before: earlier, After: w.directory(),
		})
	}
	free()
	w.isStuck = o.code == "timeout" && w.isFaulty && w.r.IntN(4) > 0
	if o.code != directory.CodePending || w.truth.IsVague || name == core.DefaultMachine {
		return o
	}
	before := w.unfinishedMoves()
	if before == "" || name != "" && strings.Contains(before, name+" ") {
		return o
	}
	w.Pass(rules.SettleTime)
	o = w.command(line)
	w.seen.Repeats = append(w.seen.Repeats, rules.Repeat{
		At: time.Now(), Line: line, Before: before, After: w.unfinishedMoves(), Code: o.code,
	})
	return o
}

// endNodeOfMove kills the source or the target of the first move that a command plans.
func (w *operatedWorld) endNodeOfMove(line string) {
	var plan struct{ Moves []directory.Move }
	_, out := w.attempt(strings.Fields(line + " --plan")...)
	if json.Unmarshal([]byte(out), &plan) == nil && len(plan.Moves) > 0 && plan.Moves[0].To != 0 {
		m := plan.Moves[0]
		ending(rules.Killed, one)(w.world, "kill", []core.NodeID{pick(w.r, m.From, m.To, m.To)})
		w.faultAt, w.isFaulty = time.Now(), true
	}
}

// unfinishedMoves describes the moves that are planned or under way, and the nodes that are down.
func (w *operatedWorld) unfinishedMoves() (text string) {
	d := w.directory()
	if d == nil || !d.IsMoving() {
		return ""
	}
	for _, g := range d.Groups {
		if g.IsMoving() {
			text += fmt.Sprintf("%s from %v to %v at epoch %d; ", g.Name, g.From, g.Replicas, g.Epoch)
		}
	}
	for _, m := range d.Plan {
		text += fmt.Sprintf("%s will go from %d to %d; ", d.Group(m.Group).Name, m.From, m.To)
	}
	for _, n := range d.Nodes {
		if n.Down {
			text += fmt.Sprintf("node %d is down; ", n.ID)
		}
	}
	return text
}
