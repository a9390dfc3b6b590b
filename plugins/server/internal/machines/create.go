package machines

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/internal/placement"
	"github.com/tidelock-raft/tidelock/plugins/internal/reconcile"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/replicas"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// announceTime bounds the wait for members to announce themselves to the directory.
const announceTime = 3 * time.Second

// createMachine implements directory.Create.
func (o *Operations) createMachine(ctx context.Context, a *asked) (any, error) {
	src := scripting.Source{Name: cmp.Or(a.File, a.Name+".lua"), Text: a.Script}
	install, services, err := o.installOf(ctx, a.Name, src)
	maxSize := *cmp.Or(a.MaxSize, new(int64))
	if err == nil && maxSize != 0 {
		err = o.needLevel(core.LevelMaxSize, "a size limit")
	}
	_, a.need.Libraries = reserved.CutLibraries(install)
	if err == nil {
		err = o.CheckLibraries(ctx, a.need.Libraries)
	}
	a.need.Services = services
	if err == nil {
		a.facts, err = o.enable(ctx, a)
	}
	if err != nil {
		return nil, err
	}
	select { // each placement must see the previous one, or all would choose the same nodes
	case o.placing <- struct{}{}:
		defer func() { <-o.placing }()
	case <-ctx.Done():
		return nil, core.ErrBusy
	}
	g, err := o.newGroup(ctx, a, 0)
	if err != nil {
		return nil, err
	}
	g.Seed.Install, g.Seed.MaxSize = install, maxSize
	if o.config.Cluster.Group(core.DefaultGroup).FeatureLevel >= core.LevelStalledMoves {
		g.Seed.Services = services
	}
	if err := o.commitGroup(ctx, a, g); err != nil {
		return nil, err
	}
	g.State, g.Epoch = directory.Creating, 1
	return cmp.Or(o.config.Cluster.Directory().Group(g.ID), g).WithoutScript(), nil
}

// installOf checks a script, and returns the command that installs it in the newest language
// that the cluster has, and the services that it calls.
func (o *Operations) installOf(
	ctx context.Context, machine string, src scripting.Source,
) ([]byte, []string, error) {
	if len(src.Text) == 0 {
		return nil, nil, answer.Refusal(directory.CodeInvalid, "a machine needs a script")
	}
	language := cmp.Or(o.config.Language, scripting.NewestLanguage)
	hint := ""
	switch err := o.needLevel(core.LevelLanguage8, "version 8 of the language"); {
	case errors.Is(err, core.ErrBusy):
		return nil, nil, err
	case err != nil: // the directory needs the level of version 7
		language, hint = min(language, 7), "; the cluster has version 7 of the language until "+
			"raft-client cluster upgrade has run"
	}
	m, err := scripting.New(src, scripting.Config{Readers: 1, Language: language})
	if err != nil {
		return nil, nil, answer.Refusal(scripting.Refused, "%v%s", err, hint)
	}
	defer m.Close()
	outbox, _ := m.Outbox()
	for _, name := range outbox.Services {
		if s := o.config.Services[name]; s == nil || !s.Serves(machine) {
			return nil, nil, replicas.LacksService(o.config.Node, name, s != nil)
		}
	}
	if err := o.checkWebhooks(ctx, machine, m.Webhooks()); err != nil {
		return nil, nil, err
	}
	install, err := scripting.EncodeInstallIn(src, language)
	return install, slices.Clone(outbox.Services), err
}

// enable enables the directory if necessary, waits for the members to announce themselves, and
// returns the facts for a placement. It waits for all of them while too few have done so.
func (o *Operations) enable(ctx context.Context, a *asked) (f placement.Facts, _ error) {
	isNew := !o.config.Cluster.Directory().IsEnabled()
	if isNew {
		if err := o.change(ctx, a, directory.Change{Op: directory.OpEnable}); err != nil {
			return f, err
		}
	}
	if err := o.startHistory(ctx); err != nil {
		return f, err
	}
	return o.gather(ctx, isNew || len(o.config.Cluster.Directory().Nodes) < o.replicasOf(a)), nil
}

// replicasOf returns the number of replicas of a new machine. For the default, members count, not
// the nodes that have announced themselves: some may be down.
func (o *Operations) replicasOf(a *asked) int {
	return cmp.Or(a.Replicas, placement.DefaultReplicas(len(o.members())))
}

// startHistory commits an empty entry if the cluster has no history, as after an upgrade from
// version 0.1. The leader starts one with that entry. Nodes act on the directory only then.
func (o *Operations) startHistory(ctx context.Context) error {
	hasOne := func() bool { return o.config.Records.History().ID != 0 }
	if hasOne() {
		return nil
	}
	_, err := new(api.Sender).Do(ctx, o.node, core.Request{
		Group: core.DefaultGroup, Kind: core.RequestProbe,
	}, api.Retry{NoLeader: true, Busy: true, Timeout: cluster.CatchUpLimit})
	if err != nil {
		return answer.Busy("the cluster has no history yet (" + err.Error() + "); try again")
	}
	awaitTrue(ctx, cluster.CatchUpLimit, hasOne)
	return nil
}

// gather returns the facts for a placement. It waits, for announceTime at most, until the directory
// has the members that have answered, or all members.
func (o *Operations) gather(ctx context.Context, ofAll bool) placement.Facts {
	f, members := o.Facts(ctx), o.members()
	isMissing := func(id core.NodeID) bool {
		_, isKnown := o.config.Cluster.Directory().Node(id)
		_, hasAnswered := f.Offers[id]
		return !isKnown && (ofAll || hasAnswered)
	}
	awaitTrue(ctx, announceTime, func() bool { return !slices.ContainsFunc(members, isMissing) })
	if slices.ContainsFunc(members, func(id core.NodeID) bool {
		n, isKnown := o.config.Cluster.Directory().Node(id)
		_, hasAnswered := f.Offers[id]
		return ofAll && isKnown && !n.Down && !hasAnswered
	}) {
		return o.Facts(ctx) // it has started meanwhile
	}
	return f
}

// unplaceable returns the answer to a request for which the directory has too few nodes: the
// refusal, unless a member answers that the directory does not know yet, or still lists as down.
func (o *Operations) unplaceable(ctx context.Context, d *directory.Directory, refusal error) error {
	absent := slices.DeleteFunc(o.members(), func(id core.NodeID) bool {
		n, isKnown := d.Node(id)
		return isKnown && !n.Down
	})
	offers := o.factsOf(ctx, absent).Offers
	for _, id := range absent {
		if _, hasAnswered := offers[id]; hasAnswered {
			return answer.Busy(fmt.Sprintf("node %d runs, but has not answered the leader of %s yet (%v); "+
				"try again", id, core.DefaultMachine, refusal))
		}
	}
	return answer.Refusal(directory.CodeInvalid, "%v", refusal)
}

// commitGroup commits the creation of a group.
func (o *Operations) commitGroup(ctx context.Context, a *asked, g *directory.Group) error {
	err := o.change(ctx, a, directory.Change{Op: directory.OpCreate, New: g})
	f, ok := errors.AsType[*core.Failure](err)
	if ok && f.Code == directory.CodeOutdated && o.config.Cluster.CatchUp(ctx) == nil &&
		slices.ContainsFunc(g.Replicas, func(id core.NodeID) bool {
			n, _ := o.config.Cluster.Directory().Node(id)
			return n.Draining
		}) {
		return answer.Busy(f.Message + "; try again")
	}
	return err
}

// newGroup returns directory.Change.New for the machine of a request, without Seed.Install. The
// group begins on the node seed or, if that is zero, on its leader. Nodes in avoid count as down.
func (o *Operations) newGroup(
	ctx context.Context, a *asked, seed core.NodeID, avoid ...core.NodeID,
) (*directory.Group, error) {
	known := o.config.Cluster.Directory()
	d, history := new(*known), o.config.Records.History().ID
	d.Nodes = slices.Clone(d.Nodes)
	for i, n := range d.Nodes {
		d.Nodes[i].Down = n.Down || slices.Contains(avoid, n.ID)
	}
	if history == 0 {
		return nil, core.ErrBusy
	}
	wanted := reconcile.Wanted{Name: a.Name, Replicas: o.replicasOf(a), Need: a.need}
	g, err := reconcile.NewGroup(d, a.facts, wanted, history, rand.Uint64)
	n, isAnnounced := d.Node(cmp.Or(seed, o.config.Node))
	switch {
	case !isAnnounced && (err != nil || seed != 0): // a slow disk can outlast announceTime
		return nil, answer.Busy("the node has not announced itself to the cluster yet; try again")
	case err != nil && a.Verb != directory.Recover:
		return nil, o.unplaceable(ctx, known, err)
	case err != nil: // a recovery has asked the nodes itself
		return nil, answer.Refusal(directory.CodeInvalid, "%v", err)
	case seed != 0:
		g.Seed.Node, g.Seed.Disk = n.ID, n.Disk
	}
	return g, nil
}

// dropMachine implements directory.Drop.
func (o *Operations) dropMachine(ctx context.Context, a *asked) (any, error) {
	d := o.config.Cluster.Directory()
	g := cmp.Or(d.Find(a.Name, directory.Ready), d.Find(a.Name, directory.Creating))
	if g == nil {
		return nil, answer.Refusal(directory.CodeNotFound, "there is no machine %s", a.Name)
	}
	if err := o.change(ctx, a, directory.Change{Op: directory.OpDrop, Group: g.ID}); err != nil {
		return nil, err
	}
	dropped := *cmp.Or(o.config.Cluster.Directory().Group(g.ID), g)
	dropped.State, dropped.Seed = directory.Dropped, nil
	return &dropped, nil
}
