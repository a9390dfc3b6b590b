package server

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
func (p *parts) createMachine(ctx context.Context, a *asked) (any, error) {
	install, err := p.installOf(scripting.Source{Name: cmp.Or(a.File, a.Name+".lua"), Text: a.Script})
	if err == nil {
		err = p.enable(ctx, a)
	}
	if err != nil {
		return nil, err
	}
	select { // each placement must see the previous one, or all would choose the same nodes
	case p.placing <- struct{}{}:
		defer func() { <-p.placing }()
	case <-ctx.Done():
		return nil, core.ErrBusy
	}
	g, err := p.newGroup(a, 0)
	if err != nil {
		return nil, err
	}
	g.Seed.Install = install
	if err := p.change(ctx, a, directory.Change{Op: directory.OpCreate, New: g}); err != nil {
		return nil, err
	}
	g.State, g.Epoch = directory.Creating, 1
	return cmp.Or(p.cluster.Directory().Group(g.ID), g).WithoutScript(), nil
}

// installOf checks a script, and returns the command that installs it in the newest language.
func (p *parts) installOf(src scripting.Source) ([]byte, error) {
	if len(src.Text) == 0 {
		return nil, answer.Refusal(directory.CodeInvalid, "a machine needs a script")
	}
	language := cmp.Or(p.Development.Language, scripting.NewestLanguage)
	m, err := scripting.New(src, scripting.Config{Readers: 1, Language: language})
	if err != nil {
		return nil, answer.Refusal(scripting.Refused, "%v", err)
	}
	defer m.Close()
	outbox, _ := m.Outbox()
	for _, name := range outbox.Services {
		if p.services[name] == nil {
			return nil, replicas.LacksService(p.ID, name)
		}
	}
	return scripting.EncodeInstallIn(src, language)
}

// enable enables the directory if necessary, and waits for the members to announce themselves.
func (p *parts) enable(ctx context.Context, a *asked) error {
	isNew := !p.cluster.Directory().IsEnabled()
	if isNew {
		if err := p.change(ctx, a, directory.Change{Op: directory.OpEnable}); err != nil {
			return err
		}
	}
	if err := p.startHistory(ctx); err != nil {
		return err
	}
	p.awaitAnnouncements(ctx, isNew)
	return nil
}

// startHistory commits an empty entry if the cluster has no history, as after an upgrade from
// version 0.1. The leader starts one with that entry. Nodes act on the directory only then.
func (p *parts) startHistory(ctx context.Context) error {
	hasOne := func() bool { return p.records.History().ID != 0 }
	if hasOne() {
		return nil
	}
	_, err := new(api.Sender).Do(ctx, p.node, core.Request{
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
func (p *parts) awaitAnnouncements(ctx context.Context, ofAll bool) {
	s := p.node.StatusOf(core.DefaultGroup)
	g, _ := s.Group(core.DefaultGroup)
	isSilent := func(m core.MemberStatus) bool {
		return !ofAll && m.ID != p.ID && !slices.ContainsFunc(s.Peers, func(o core.PeerStatus) bool {
			return o.Node == m.ID && o.HeardMS >= 0 && o.HeardMS < announceTime.Milliseconds()
		})
	}
	awaitTrue(ctx, announceTime, func() bool {
		return !slices.ContainsFunc(g.Members, func(m core.MemberStatus) bool {
			_, isKnown := p.cluster.Directory().Node(m.ID)
			return !isKnown && !isSilent(m)
		})
	})
}

// newGroup returns directory.Change.New for the machine of a request, without Seed.Install. The
// group begins on the node seed or, if that is zero, on its leader. Nodes in avoid count as down.
func (p *parts) newGroup(
	a *asked, seed core.NodeID, avoid ...core.NodeID,
) (*directory.Group, error) {
	d, history := new(*p.cluster.Directory()), p.records.History().ID
	d.Nodes = slices.Clone(d.Nodes)
	for i, n := range d.Nodes {
		d.Nodes[i].Down = n.Down || slices.Contains(avoid, n.ID)
	}
	if history == 0 {
		return nil, core.ErrBusy
	}
	// Members count, not the nodes that have announced themselves: some may be down.
	members := len(p.cluster.Group(core.DefaultGroup).Members)
	replicas := cmp.Or(a.Replicas, placement.DefaultReplicas(members))
	g, err := reconcile.NewGroup(d, a.Name, replicas, history, rand.Uint64)
	n, isAnnounced := d.Node(cmp.Or(seed, p.ID))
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
func (p *parts) dropMachine(ctx context.Context, a *asked) (any, error) {
	d := p.cluster.Directory()
	g := cmp.Or(d.Find(a.Name, directory.Ready), d.Find(a.Name, directory.Creating))
	if g == nil {
		return nil, answer.Refusal(directory.CodeNotFound, "there is no machine %s", a.Name)
	}
	if err := p.change(ctx, a, directory.Change{Op: directory.OpDrop, Group: g.ID}); err != nil {
		return nil, err
	}
	dropped := *cmp.Or(p.cluster.Directory().Group(g.ID), g)
	dropped.State, dropped.Seed = directory.Dropped, nil
	return &dropped, nil
}
