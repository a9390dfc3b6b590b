package machines

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/reconcile"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/seeds"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/outbox"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// creator creates machines, from a script or from a state, and drops them.
type creator struct {
	id       core.NodeID
	log      *slog.Logger
	language uint32
	services map[string]*outbox.Service

	notes func() []string // see Config.Unrestored

	cluster   *cluster.State
	records   *records.Records
	seeds     *seeds.Keeper
	editor    *editor
	inventory *inventory
	scripts   *scriptChecker

	placing chan struct{} // capacity 1; full while a new machine is placed
	placed  uncommitted
}

func newCreator(c Config, ed *editor, in *inventory, sc *scriptChecker) *creator {
	return &creator{
		id: c.Node, log: c.Log, language: c.Language, services: c.Services,
		cluster: c.Cluster, records: c.Records, seeds: c.Seeds, editor: ed, inventory: in, scripts: sc,
		notes: c.Unrestored, placing: make(chan struct{}, 1),
	}
}

// createMachine implements directory.Create.
func (cr *creator) createMachine(ctx context.Context, a *asked) (any, error) {
	src := scripting.Source{Name: cmp.Or(a.File, a.Name+".lua"), Text: a.Script}
	language := cr.newestLanguage()
	if err := scripting.Vet(src, language); err != nil {
		return nil, answer.Refusal(scripting.Refused, "%v", err)
	}
	install, services, err := cr.installOf(ctx, a.Name, src, language)
	if err != nil {
		return nil, err
	}
	return cr.begin(ctx, a, install, services)
}

// newestLanguage returns the version of the language for a new script, which all nodes know. Below
// core.ServedLevel, no machine is created.
func (cr *creator) newestLanguage() uint32 {
	g := cr.cluster.Group(core.DefaultGroup)
	if g.FeatureLevel == core.ServedLevel {
		return cmp.Or(cr.language, scripting.LanguageOf(g))
	}
	return cmp.Or(cr.language, scripting.NewestLanguage)
}

// begin places a machine and commits its creation, given the results of installOf.
func (cr *creator) begin(
	ctx context.Context, a *asked, install []byte, services []string,
) (*directory.Group, error) {
	_, a.need.Libraries = reserved.CutLibraries(install)
	a.need.Services = services
	err, silent := cr.scripts.askLibraries(ctx, presentIDs(cr.cluster), a.need.Libraries)
	if a.Verb != directory.Provision { // a template runs with them already; see checkScript
		err = cmp.Or(err, silent)
	}
	if err == nil {
		a.facts, err = cr.enable(ctx, a)
	}
	if err == nil {
		err = cr.refuseUnrestored(a)
	}
	if err != nil {
		return nil, err
	}
	g, err := cr.placeEmpty(ctx, a)
	if err != nil {
		return nil, err
	}
	defer cr.placed.remove(g.ID)
	g.Seed.Install, g.Seed.Services = install, services
	g.Seed.MaxSize = *cmp.Or(a.MaxSize, new(int64))
	if err := cr.commitGroup(ctx, a, g); err != nil {
		return nil, err
	}
	g.State, g.Epoch = directory.Creating, 1
	return cmp.Or(cr.cluster.Directory().Group(g.ID), g).WithoutScript(), nil
}

// installOf checks a script, and returns the command that installs it, and the services that it
// calls. A language of zero stands for the newest.
func (cr *creator) installOf(
	ctx context.Context, machine string, src scripting.Source, language uint32,
) ([]byte, []string, error) {
	if len(src.Text) == 0 {
		return nil, nil, answer.Refusal(directory.CodeInvalid, "a machine needs a script")
	}
	language = cmp.Or(language, cr.newestLanguage())
	m, err := scripting.New(src, scripting.Config{Readers: 1, Language: language})
	if err != nil {
		return nil, nil, answer.Refusal(scripting.Refused, "%v", err)
	}
	defer m.Close()
	outbox, _ := m.Outbox()
	for _, name := range outbox.Services {
		if s := cr.services[name]; s == nil || !s.Serves(machine) {
			return nil, nil, replicas.LacksService(cr.id, name, s != nil)
		}
	}
	if err := cr.scripts.checkWebhooks(ctx, machine, m.Webhooks()); err != nil {
		return nil, nil, err
	}
	install, err := scripting.EncodeInstallIn(src, language)
	return install, slices.Clone(outbox.Services), err
}

// enable enables the directory if necessary, waits for the members to announce themselves, and
// returns the facts for a placement. It waits for all of them while too few have done so.
func (cr *creator) enable(ctx context.Context, a *asked) (f placement.Facts, _ error) {
	isNew := !cr.cluster.Directory().IsEnabled()
	if isNew {
		if err := cr.editor.change(ctx, a, directory.Change{Op: directory.OpEnable}); err != nil {
			return f, err
		}
	}
	if err := cr.editor.startHistory(ctx); err != nil {
		return f, err
	}
	ofAll := isNew || len(cr.cluster.Directory().Nodes) < cr.replicasOf(a)
	return cr.inventory.gatherIn(ctx, scope{Brief: true, Machine: a.Name}, ofAll), nil
}

// replicasOf returns the number of replicas of a new machine. For the default, members count, not
// the nodes that have announced themselves: some may be down.
func (cr *creator) replicasOf(a *asked) int {
	return cmp.Or(a.Replicas, placement.DefaultReplicas(len(memberIDs(cr.cluster))))
}

// commitGroup commits the creation of a group. While the directory has as many creations as it
// allows, the answer is core.ErrBusy, which clients repeat.
func (cr *creator) commitGroup(ctx context.Context, a *asked, g *directory.Group) error {
	crowded := answer.Busy("many machines are being created; try again")
	hasRoom := func() bool { return !cr.cluster.Directory().IsCreatingMost() }
	awaitTrue(ctx, cluster.CatchUpLimit, hasRoom)
	if !hasRoom() {
		return crowded
	}
	g.Like, g.Key = a.Like, a.Key
	g.Ancestors = cr.cluster.Directory().AncestorsAfter(g.History.After, a.Ancestors)
	err := cr.editor.change(ctx, a, directory.Change{Op: directory.OpCreate, New: g})
	f, ok := errors.AsType[*core.Failure](err)
	if ok && f.Code == directory.CodePending &&
		!slices.ContainsFunc(cr.cluster.Directory().Only(g.Name).Groups, (*directory.Group).MayAdmit) {
		return crowded // by the creations of other nodes
	}
	if ok && f.Code == directory.CodeOutdated && cr.cluster.CatchUp(ctx) == nil &&
		slices.ContainsFunc(g.Replicas, func(id core.NodeID) bool {
			n, _ := cr.cluster.Directory().Node(id)
			return n.Draining
		}) {
		return answer.Busy(f.Message + "; try again")
	}
	return err
}

// newGroup returns directory.Change.New for the machine of a request, without Seed.Install. The
// group begins on the node seed or, if that is zero, on its leader. Nodes in avoid count as down.
func (cr *creator) newGroup(
	ctx context.Context, a *asked, seed core.NodeID, avoid ...core.NodeID,
) (*directory.Group, error) {
	placed := cr.placed.list() // first, or a group that is committed meanwhile would be in neither
	known := cr.cluster.Directory()
	d, history := new(*known), cr.records.History().ID
	d.Nodes, d.Groups = slices.Clone(d.Nodes), withGroups(d.Groups, placed)
	for i, n := range d.Nodes {
		d.Nodes[i].Down = n.Down || slices.Contains(avoid, n.ID)
	}
	if history == 0 {
		return nil, core.ErrBusy
	}
	wanted := reconcile.Wanted{Name: a.Name, Replicas: cr.replicasOf(a), Need: a.need}
	wanted.MayLackOne = a.Verb == directory.Provision
	g, err := reconcile.NewGroup(d, a.facts, wanted, history, rand.Uint64)
	n, isAnnounced := d.Node(cmp.Or(seed, cr.id))
	switch {
	case !isAnnounced && (err != nil || seed != 0): // a slow disk can outlast announceTime
		return nil, answer.Busy("the node has not announced itself to the cluster yet; try again")
	case err != nil && a.Verb != directory.Recover:
		return nil, cr.inventory.unplaceable(ctx, known, err)
	case err != nil: // a recovery has asked the nodes itself
		return nil, answer.Refusal(directory.CodeInvalid, "%v", err)
	case placement.LacksOne(g):
		return g, nil
	case seed != 0:
		g.Seed.Node, g.Seed.Disk = n.ID, n.Disk
	}
	setWanted(g, a, known)
	return g, nil
}

// setWanted records in a new group how many replicas it should have, if it gets fewer.
func setWanted(g *directory.Group, a *asked, d *directory.Directory) {
	wanted, isLater := a.Wanted, a.WantedLater
	if old := d.Find(a.Name, directory.Ready); old != nil && a.Verb == directory.Recover {
		wanted, isLater = old.WantedReplicas(), old.WantedLater
	} else if a.Replicas == 0 && wanted == 0 {
		wanted, isLater = placement.DefaultReplicas(directory.MaxReplicas), true
	}
	if wanted > len(g.Replicas) {
		g.Wanted, g.WantedLater = wanted, isLater
	}
}

// dropMachine implements directory.Drop.
func (cr *creator) dropMachine(ctx context.Context, a *asked) (any, error) {
	g := cr.cluster.Directory().Live(a.Name)
	switch {
	case a.Unrestored:
		return cr.giveUp(ctx, a)
	case g == nil:
		return nil, cmp.Or[error](cr.refuseUnrestored(a),
			answer.Refusal(directory.CodeNotFound, "there is no machine %s", a.Name))
	}
	if err := cr.editor.drop(ctx, a, g); err != nil {
		return nil, err
	}
	dropped := *cmp.Or(cr.cluster.Directory().Group(g.ID), g)
	dropped.State, dropped.Seed = directory.Dropped, nil
	return &dropped, nil
}
