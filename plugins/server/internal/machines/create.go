package machines

import (
	"cmp"
	"context"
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
	"github.com/tidelock-raft/tidelock/transport/api"
)

// announceTime bounds the wait for members to announce themselves to the directory.
const announceTime = 3 * time.Second

// createMachine implements directory.Create.
func (o *Operations) createMachine(ctx context.Context, a *asked) (any, error) {
	install, err := o.installOf(scripting.Source{Name: cmp.Or(a.File, a.Name+".lua"), Text: a.Script})
	maxSize := *cmp.Or(a.MaxSize, new(int64))
	if err == nil && maxSize != 0 {
		err = o.needLevel(core.LevelMaxSize, "a size limit")
	}
	if err == nil {
		err = o.enable(ctx, a)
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
	g, err := o.newGroup(a, 0)
	if err != nil {
		return nil, err
	}
	g.Seed.Install, g.Seed.MaxSize = install, maxSize
	if err := o.change(ctx, a, directory.Change{Op: directory.OpCreate, New: g}); err != nil {
		return nil, err
	}
	g.State, g.Epoch = directory.Creating, 1
	return cmp.Or(o.config.Cluster.Directory().Group(g.ID), g).WithoutScript(), nil
}

// installOf checks a script, and returns the command that installs it in the newest language.
func (o *Operations) installOf(src scripting.Source) ([]byte, error) {
	if len(src.Text) == 0 {
		return nil, answer.Refusal(directory.CodeInvalid, "a machine needs a script")
	}
	language := cmp.Or(o.config.Language, scripting.NewestLanguage)
	m, err := scripting.New(src, scripting.Config{Readers: 1, Language: language})
	if err != nil {
		return nil, answer.Refusal(scripting.Refused, "%v", err)
	}
	defer m.Close()
	outbox, _ := m.Outbox()
	for _, name := range outbox.Services {
		if o.config.Services[name] == nil {
			return nil, replicas.LacksService(o.config.Node, name)
		}
	}
	return scripting.EncodeInstallIn(src, language)
}

// enable enables the directory if necessary, and waits for the members to announce themselves.
func (o *Operations) enable(ctx context.Context, a *asked) error {
	isNew := !o.config.Cluster.Directory().IsEnabled()
	if isNew {
		if err := o.change(ctx, a, directory.Change{Op: directory.OpEnable}); err != nil {
			return err
		}
	}
	if err := o.startHistory(ctx); err != nil {
		return err
	}
	o.awaitAnnouncements(ctx, isNew)
	return nil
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

// awaitAnnouncements waits, for announceTime at most, until the directory has the members that this
// node has heard from recently, or all members.
func (o *Operations) awaitAnnouncements(ctx context.Context, ofAll bool) {
	s := o.node.StatusOf(core.DefaultGroup)
	g, _ := s.Group(core.DefaultGroup)
	isSilent := func(m core.MemberStatus) bool {
		return !ofAll && m.ID != o.config.Node && !slices.ContainsFunc(s.Peers,
			func(p core.PeerStatus) bool {
				return p.Node == m.ID && p.HeardMS >= 0 && p.HeardMS < announceTime.Milliseconds()
			})
	}
	awaitTrue(ctx, announceTime, func() bool {
		return !slices.ContainsFunc(g.Members, func(m core.MemberStatus) bool {
			_, isKnown := o.config.Cluster.Directory().Node(m.ID)
			return !isKnown && !isSilent(m)
		})
	})
}

// newGroup returns directory.Change.New for the machine of a request, without Seed.Install. The
// group begins on the node seed or, if that is zero, on its leader. Nodes in avoid count as down.
func (o *Operations) newGroup(
	a *asked, seed core.NodeID, avoid ...core.NodeID,
) (*directory.Group, error) {
	d, history := new(*o.config.Cluster.Directory()), o.config.Records.History().ID
	d.Nodes = slices.Clone(d.Nodes)
	for i, n := range d.Nodes {
		d.Nodes[i].Down = n.Down || slices.Contains(avoid, n.ID)
	}
	if history == 0 {
		return nil, core.ErrBusy
	}
	// Members count, not the nodes that have announced themselves: some may be down.
	members := len(o.config.Cluster.Group(core.DefaultGroup).Members)
	replicas := cmp.Or(a.Replicas, placement.DefaultReplicas(members))
	g, err := reconcile.NewGroup(d, a.Name, replicas, history, rand.Uint64)
	n, isAnnounced := d.Node(cmp.Or(seed, o.config.Node))
	switch {
	case !isAnnounced && (err != nil || seed != 0): // a slow disk can outlast announceTime
		return nil, answer.Busy("the node has not announced itself to the cluster yet; try again")
	case err != nil:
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
