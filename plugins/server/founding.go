package server

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/peers"
)

// This file founds a cluster with fixed ids. An empty log looks the same at a first start and
// without the volume. So a node that other hosts reach does not campaign with an empty log, except
// while it answers Init. It still votes, and takes the log from a leader.

const (
	// initPrefix begins the data of the core.RequestAccess of Init. The hash of the admin's token
	// follows, if there is one. The reply is a list of core.DiscoveredNode in JSON.
	initPrefix = "init\n"
	// initPatience is how long Init waits for nodes that are just starting, before it refuses.
	initPatience = 5 * time.Second
	// initTime bounds the first election, and the entries that add the admin.
	initTime = 30 * time.Second
	// initPeriod is the time between two looks at a cluster that is being founded.
	initPeriod = 50 * time.Millisecond

	// The codes of the refusals of Init.
	codeHasData, codeNotFormed = "has_data", "not_formed"
)

// awaitsInitText is why a node with an empty log is not ready.
const awaitsInitText = "the node has no data, and no node with data answers. If the cluster has " +
	"had data, mount the volumes; if it is new, run tidelock node init once, with a node's flags"

// needsInit reports whether the node must not begin a cluster by itself.
func (c Config) needsInit() bool {
	if c.discovers() || c.Join || c.AutoInit {
		return false
	}
	isRemote := func(address core.Addr) bool {
		isLocal, _ := c.exposure().IsLocal(string(address)) // a name may resolve to anything later
		return !isLocal
	}
	for i, t := range c.Transports {
		if t.Name != peers.InProcess && isRemote(c.listen[i]) {
			return true
		}
	}
	return isRemote(core.Addr(c.APIListen))
}

// founding answers Init at a node with needsInit, and passes all other requests on.
type founding struct {
	core.Service
	parts     *parts
	isAllowed atomic.Bool // Init is being answered
	turn      sync.Mutex  // held meanwhile

	ctx     context.Context // ended by Close
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// newFounding returns nil for a node that has a log, or may begin one.
func (p *parts) newFounding() *founding {
	state, _ := p.store.State(core.DefaultGroup) // prepare has reported any other error than none
	if state.Last.Index > 0 || p.records.Recovery.Confirm != "" || !p.config.needsInit() {
		return nil
	}
	f := &founding{parts: p}
	f.ctx, f.cancel = context.WithCancel(context.Background())
	p.config.Log.Info("node has no data: it waits for a leader, or for tidelock node init")
	return f
}

// holdsBootstrap implements node.Config.HoldsBootstrap.
func (p *parts) holdsBootstrap() bool {
	return p.config.badScript != nil || p.founding != nil && !p.founding.isAllowed.Load()
}

// isEmpty reports whether the node has no log, and begins none.
func (p *parts) isEmpty() bool {
	return p.founding != nil && p.cluster.Group(core.DefaultGroup).LastIndex == 0
}

// awaitsInit reports whether the node isEmpty, and has heard of no log.
func (p *parts) awaitsInit() bool {
	return p.isEmpty() && p.cluster.Group(core.DefaultGroup).Leader == 0 && p.records.History().ID == 0
}

// Close ends the answers to Init.
func (f *founding) Close() error {
	f.cancel()
	f.running.Wait()
	return nil
}

// Submit implements core.Service.
func (f *founding) Submit(requests []core.Request) {
	isInit := func(r core.Request) bool {
		return r.Kind == core.RequestAccess && bytes.HasPrefix(r.Data, []byte(initPrefix))
	}
	if !slices.ContainsFunc(requests, isInit) {
		f.Service.Submit(requests)
		return
	}
	for i, r := range requests {
		if !isInit(r) {
			f.Service.Submit(requests[i : i+1])
			continue
		}
		hash := bytes.Clone(r.Data[len(initPrefix):])
		f.running.Go(func() { // ends within initTime, and with f.ctx
			members, err := f.found(r.Credentials, hash)
			value, _ := json.Marshal(members) // never fails
			answer.With(&r, value, err)
		})
	}
}

// found begins the log, and adds the admin if the clients need a login.
func (f *founding) found(from *core.Credentials, tokenHash []byte) ([]core.DiscoveredNode, error) {
	p := f.parts
	if p.config.needsLogin && !p.guard.IsRecovery(from) {
		return nil, answer.Refusal(codeNotFormed, "node %d does not find this command's token in its "+
			"data directory; run init on its host, with its --config or --data", p.config.ID)
	}
	if !f.turn.TryLock() {
		return nil, answer.Refusal(codeHasData, "another init is founding it")
	}
	defer f.turn.Unlock()
	ctx, cancel := context.WithTimeout(f.ctx, initTime)
	defer cancel()
	members, err := f.awaitEmptyMembers(ctx)
	if err != nil {
		return nil, err
	}
	if err := p.config.badScript; err != nil {
		return nil, answer.Refusal(codeNotFormed, "node %d cannot install its script; mend it, and "+
			"restart the node: %v", p.config.ID, err)
	}
	f.isAllowed.Store(true)
	defer f.isAllowed.Store(false)
	for p.cluster.Group(core.DefaultGroup).AppliedIndex == 0 && err == nil {
		err = sleep.For(ctx, initPeriod)
	}
	if len(tokenHash) == 0 {
		tokenHash = nil
	}
	if err == nil && p.config.needsLogin {
		err = p.guard.AddAdmin(ctx, tokenHash)
	}
	if err != nil {
		return nil, answer.Refusal(access.CodeInvalid, "%v", err)
	}
	p.config.Log.Info("init has founded the cluster")
	return members, nil
}

// awaitEmptyMembers returns the members, once all of them answer without a log.
func (f *founding) awaitEmptyMembers(ctx context.Context) (list []core.DiscoveredNode, _ error) {
	p, began := f.parts, time.Now()
	for _, m := range p.config.Members().Members {
		s, err := p.relay.StatusOfNode(ctx, m.ID)
		for err != nil && time.Since(began) < initPatience && sleep.For(ctx, initPeriod) == nil {
			s, err = p.relay.StatusOfNode(ctx, m.ID)
		}
		if err != nil {
			return nil, answer.Refusal(codeNotFormed, "node %d at %s does not answer node %d. It may "+
				"have data, so start it; if it runs, the log of node %[3]d says why it is not reached",
				m.ID, m.Addr, p.config.ID)
		}
		if g, _ := s.Group(core.DefaultGroup); g.LastIndex > 0 {
			return nil, answer.Refusal(codeHasData, "node %d at %s has data", m.ID, m.Addr)
		}
		list = append(list, core.DiscoveredNode{
			State: core.DiscoveryMember, Cluster: p.config.Cluster, Node: m.ID, Addr: m.Addr, API: s.API,
		})
	}
	return list, nil
}
