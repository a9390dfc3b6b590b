package recover

import (
	"fmt"
	"hash/fnv"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// codeFormat is the code of a batch: the hash of its plans, the hash of its goal, and the number of
// its plans.
const codeFormat = "%08x%08x%x"

// batchOutcome is the last line of a batch in JSON.
type batchOutcome struct {
	Done     bool          `json:"done"` // all machines that match have a majority again
	Pattern  string        `json:"pattern"`
	Machines int           `json:"machines"` // those with a plan
	Lost     []core.NodeID `json:"lost"`
	Left     []string      `json:"left"` // the machines that are not recovered, or cannot be
	Confirm  string        `json:"confirm"`
	archived

	signs       map[core.NodeID]string // of each lost node, for the first machine that has lost it
	deletes     bool                   // a machine has survivors whose logs are not used
	hasFewer    bool                   // a machine gets fewer replicas than it had
	isConfirmed bool
}

// summarize returns the summary of the plans for some machines.
func (b *batch) summarize(planned []*fleet.Machine) *batchOutcome {
	r := &batchOutcome{
		Pattern: b.Options.Pattern, Machines: len(planned), Left: []string{},
		signs: map[core.NodeID]string{},
	}
	plans := fnv.New32a()
	for _, m := range slices.Backward(planned) {
		p := b.plans[m]
		for i := range min(len(p.Lost), len(p.Signs)) {
			r.signs[p.Lost[i]] = p.Signs[i]
		}
		r.Lost = append(without(r.Lost, p.Lost), p.Lost...)
		r.deletes = r.deletes || len(p.replaced()) > 0
		r.hasFewer = r.hasFewer || p.Replicas < len(m.Group.Replicas)
		fmt.Fprintln(plans, m.Name, p.Confirm, p.Source, p.Last, p.Lost, p.Replicas)
	}
	r.Lost = append([]core.NodeID{}, r.Lost...)
	slices.Sort(r.Lost)
	r.Confirm = fmt.Sprintf(codeFormat, plans.Sum32(), b.goal(r.Lost), len(planned))
	return r
}

// goal returns a hash of the flags, and of the history and the entry from which each machine
// continues once the plans are carried out. The recovery of a machine does not change the hash.
func (b *batch) goal(lost []core.NodeID) uint32 {
	hash := fnv.New32a()
	fmt.Fprintln(hash, b.Options.Pattern, b.asked.Replicas, lost)
	for _, m := range b.Machines {
		after, from := m.Group.History.After, m.Group.History.From
		if p := b.plans[m]; p.Source != 0 {
			after, from = m.Group.History.ID, p.Last
		}
		if after != 0 {
			fmt.Fprintln(hash, m.Name, after, from)
		}
	}
	return hash.Sum32()
}

// checkConfirmation returns a *core.Failure unless the flags confirm these plans, or plans of which
// an earlier run has left only these.
func (b *batch) checkConfirmation(now *batchOutcome, planned []*fleet.Machine) error {
	var plans, goal uint32
	var count int
	_, err := fmt.Sscanf(b.asked.Confirm, codeFormat, &plans, &goal, &count)
	destroyed := slices.Sorted(slices.Values(b.asked.Destroyed))
	isSame := count == len(planned) && strings.HasPrefix(now.Confirm, fmt.Sprintf("%08x", plans))
	isRest := count > len(planned) && goal == b.goal(destroyed)
	switch {
	case err != nil || !isSame && !isRest:
		return &core.Failure{Code: directory.CodeOutdated, Message: fmt.Sprintf("--confirm %.24s does "+
			"not match the current plan: review it again with --plan", b.asked.Confirm)}
	case len(without(now.Lost, destroyed)) > 0, isSame && !slices.Equal(destroyed, now.Lost):
		return &core.Failure{Code: directory.CodeInvalid, Message: fmt.Sprintf("--destroyed must name "+
			"the lost nodes %v, and no others. A node that does not answer may still run elsewhere, and "+
			"acknowledge writes: name it only if its disk is destroyed", now.Lost)}
	}
	return nil
}

// Text implements connect.Result.
func (r *batchOutcome) Text(w io.Writer) error {
	var b strings.Builder
	if !r.isConfirmed && r.Machines > 0 {
		r.describe(&b)
	}
	if r.hasFewer {
		b.WriteString("grow    machines get their other replicas back once there are enough nodes\n")
	}
	if len(r.Left) > 0 {
		quote.Fprintf(&b, "left    not recovered: %s; the lines above have the reasons, and tidelock "+
			"cluster why has the steps\n", datadir.Some(r.Left))
	}
	resume := "tidelock calls resume --on-machine " + quote.Shell(r.Pattern)
	switch {
	case r.Done:
		quote.Fprintf(&b, "OK recovered=%d; if their scripts call services: %s\n", r.Machines, resume)
	case r.isConfirmed:
		quote.Fprintf(&b, "if the scripts of recovered machines call services: %s\n", resume)
	case r.Machines == 0 && len(r.Left) == 0:
		b.WriteString("no machine that matches has lost its majority: nothing has to be recovered\n")
	case r.Machines > 0:
		b.WriteString(confirmation(r.Lost, r.Confirm))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// describe writes what the plans have in common.
func (r *batchOutcome) describe(b *strings.Builder) {
	b.WriteString("nothing was changed; the plan is:\n" +
		"each machine marked ok begins a new history, from the log of its source node\n")
	if len(r.Lost) > 0 {
		quote.Fprintf(b, "lost    nodes %s: if they run again, they can acknowledge writes to the old "+
			"machines until they learn of the recovery; those writes are lost\n", list(r.Lost))
	}
	b.WriteString("loss    entries up to last are kept, and will be committed; any later entries " +
		"that only the lost nodes acknowledged are lost\n")
	if r.deletes {
		b.WriteString("save    the replicas marked deleted lose any entries that the source lacks; if " +
			"any node has run on an older copy, first stop their nodes, save them, and start the nodes: " +
			"tidelock log replay DIR --on-machine NAME --to-end --save FILE\n")
	}
	for _, id := range slices.Sorted(maps.Keys(r.signs)) {
		quote.Fprintf(b, "seen    node %d %s\n", id, r.signs[id])
	}
	r.archived.write(b)
}
