package machines

import (
	"context"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
)

// isUnrestored reports whether the directory or the file of this node lists a machine as
// unrestored.
func (cr *creator) isUnrestored(machine string) bool {
	return cr.cluster.Directory().Awaited(machine) != nil || slices.Contains(cr.notes(), machine)
}

// refuseUnrestored refuses to create or drop a machine that waits for its restore. An empty machine
// would hide the data, and a later restore would undo a drop. The file of any node in a.facts
// counts too, because only the node that was restored has one.
func (cr *creator) refuseUnrestored(a *asked) error {
	d := cr.cluster.Directory()
	var noted core.NodeID
	for id, offer := range a.facts.Offers {
		if offer.IsUnrestored {
			noted = max(noted, id)
		}
	}
	if slices.Contains(cr.notes(), a.Name) {
		noted = cr.id
	}
	var remedy string
	switch {
	case d.Awaited(a.Name) != nil:
		remedy = fmt.Sprintf("give it up by tidelock machine drop %s --unrestored --confirm %[1]s",
			a.Name)
	case noted != 0 && d.Find(a.Name, directory.Ready) == nil:
		remedy = fmt.Sprintf("delete its line from %s of node %d", nodedir.UnrestoredName, noted)
	default:
		return nil
	}
	text := fmt.Sprintf("machine %s is not restored yet; run tidelock machine restore --all, or %s",
		a.Name, remedy)
	if a.Verb == directory.Provision || a.Verb == directory.Deprovision { // an application repeats it
		return blocked(text)
	}
	return answer.Refusal(directory.CodePending, "%s", text)
}

// giveUp implements directory.Drop with Unrestored.
func (cr *creator) giveUp(ctx context.Context, a *asked) (any, error) {
	d := cr.cluster.Directory()
	switch g := d.Awaited(a.Name); {
	case d.Live(a.Name) != nil:
		return nil, answer.Refusal(directory.CodeExists, "machine %s exists, or is being restored",
			a.Name)
	case g != nil:
		return g, cr.editor.unmark(ctx, a, a.Name)
	}
	if err := cr.refuseUnrestored(a); err != nil {
		return nil, err
	}
	return nil, answer.Refusal(directory.CodeNotFound, "there is no unrestored machine %s: no "+
		"machine of that name waits to be restored", a.Name)
}

// unmark commits directory.Directory.Unmark, if the machine has a mark.
func (ed *editor) unmark(ctx context.Context, a *asked, machine string) error {
	c, isMarked := ed.cluster.Directory().Unmark(machine)
	if !isMarked {
		return nil
	}
	if err := ed.change(ctx, a, c); !hasCode(err, directory.CodeNotFound) { // or another was first
		return err
	}
	return nil
}

// drop commits the drop of a group. A machine that has just been restored first loses its mark,
// which would make it unrestored again.
func (ed *editor) drop(ctx context.Context, a *asked, g *directory.Group) error {
	if g.State == directory.Ready {
		if err := ed.unmark(ctx, &asked{user: a.user, checked: a.checked}, g.Name); err != nil {
			return err
		}
	}
	return ed.change(ctx, a, directory.Change{Op: directory.OpDrop, Group: g.ID})
}
