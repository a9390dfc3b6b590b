package guard

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/sleep"
)

const (
	// floorTime bounds the wait for the other groups. It is less than the time limit of clients, and
	// enough for an election.
	floorTime = 3 * time.Second
	// maxRaising bounds the groups that one change asks at a time.
	maxRaising = 256
	// maxNamed bounds the machines in a message.
	maxNamed = 20
)

// confirmed holds the floors that groups are known to have committed. A group is not asked twice,
// so a change that is repeated gets further each time.
type confirmed struct {
	mu     sync.Mutex
	floors map[core.GroupID]access.Floor
}

func (c *confirmed) add(group core.GroupID, f access.Floor) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.floors[group].Covers(f) {
		c.floors[group] = f
	}
}

func (c *confirmed) has(group core.GroupID, f access.Floor) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.floors[group].Covers(f)
}

// prune forgets the groups that have left the directory.
func (c *confirmed) prune(d *directory.Directory) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.floors, func(id core.GroupID, _ access.Floor) bool { return d.Group(id) == nil })
}

// awaitsFloor reports whether the reply to a change of access has to wait for the other groups. So
// does "not found": the change may repeat one that has not reached them all.
func (c *call) awaitsFloor(r *core.Reply) bool {
	hasDirectory := string(r.Result.Value) == access.FloorFollows
	r.Result.Value = nil
	if c.revocation == "" || r.Err != nil {
		return false
	}
	if f := r.Result.Failure; f != nil {
		return f.Code == access.CodeNotFound && c.user != "" && c.guard.config.Directory != nil
	}
	return hasDirectory
}

// spreadFloor returns the reply to a change once all groups that admit clients have the floor, and
// else a failure. A group that becomes Ready later needs the floor for that.
func (g *Guard) spreadFloor(c *call, r core.Reply) core.Reply {
	ctx, cancel := context.WithTimeout(g.ctx, floorTime)
	defer cancel()
	history, ok := g.reach(ctx, r.Index)
	switch {
	case !ok && r.Result.Failure != nil:
		return core.Reply{Err: behindError{c.request.Local}}
	case !ok:
		return pending(r, "this node has not applied it, and cannot ask the other machines")
	}
	d := g.directory()
	if d.Floor == 0 || !c.revocation.MayRevoke(d.Access) {
		return r
	}
	missing := g.raiseAll(ctx, d, access.Floor{History: history, Index: d.Floor, Enabled: d.Access})
	switch n := len(missing); {
	case n == 0:
		return r
	case n == 1:
		return pending(r, "machine "+missing[0]+" has not confirmed it")
	case n > maxNamed:
		missing = append(missing[:maxNamed], fmt.Sprintf("%d more", n-maxNamed))
	}
	return pending(r, "the machines "+english.WordSeries(missing, "and")+" have not confirmed it")
}

// pending replaces the result of a change that may not hold for all machines yet.
func pending(r core.Reply, why string) core.Reply {
	what := "the change"
	if f := r.Result.Failure; f != nil {
		what = f.Message + "; the last change of access"
	}
	r.Result.Failure = &core.Failure{Code: access.CodePending, Message: what + " is committed, but " +
		why + ". Until a machine has a majority and receives it, nodes that missed the change may " +
		"still apply the old rules to that machine. Repeat the command to wait for confirmation"}
	return r
}

// reach waits until the node has applied an entry of the default group that is committed, and
// returns the history of the cluster.
func (g *Guard) reach(ctx context.Context, index core.Index) (core.HistoryID, bool) {
	if g.group().AppliedIndex < index && !g.insist(ctx, barrier(core.DefaultGroup), nil) {
		return 0, false
	}
	if h := g.config.Service.Status().History; h != nil {
		return h.ID, true
	}
	return 0, !g.directory().IsEnabled()
}

// raiseAll makes the groups that admit clients commit a floor. It returns the names of those that
// have not confirmed it when ctx ends, sorted.
func (g *Guard) raiseAll(ctx context.Context, d *directory.Directory, f access.Floor) []string {
	stamp := access.Stamp{Content: access.OfFloor, User: access.NodeUser}
	entry := append(stamp.Append(nil), access.Encode(f)...)
	var raising sync.WaitGroup // its goroutines end with ctx
	slots := make(chan struct{}, maxRaising)
	for _, group := range d.Groups {
		isDone := func() bool { return !g.lacks(group.ID, f) }
		if ctx.Err() != nil || isDone() {
			continue
		}
		slots <- struct{}{}
		raising.Go(func() {
			if g.insist(ctx, core.Request{Group: group.ID, Kind: core.RequestStamped, Data: entry,
				User: access.NodeUser}, isDone) {
				g.confirmed.add(group.ID, f)
			}
			<-slots
		})
	}
	raising.Wait()
	g.confirmed.prune(g.directory())
	var missing []string
	for _, group := range d.Groups {
		if g.lacks(group.ID, f) {
			missing = append(missing, group.Name)
		}
	}
	slices.Sort(missing)
	return missing
}

// lacks reports whether a group may admit clients, and is not known to have a floor. One that is
// dropped does so at nodes that have missed the drop, until most of its replicas are deleted.
func (g *Guard) lacks(id core.GroupID, f access.Floor) bool {
	group := g.directory().Group(id)
	return group != nil && group.MayAdmit() && !g.confirmed.has(id, f)
}

// insist repeats a request until it is carried out, and reports whether it was. The result of a
// query does not matter. It gives up when ctx ends, or when isMoot, which may be nil, returns true.
func (g *Guard) insist(ctx context.Context, r core.Request, isMoot func() bool) bool {
	for ctx.Err() == nil && (isMoot == nil || !isMoot()) {
		reply := ask(ctx, g.config.Service, r)
		if reply.Err == nil && (reply.Result.Failure == nil || r.Kind == core.RequestQuery) {
			return true
		}
		_ = sleep.For(ctx, pollTime)
	}
	return false
}

// Floored returns the service of a replica of a group other than the default one, which checks
// backups, log pages and resyncs against the floor in its state. The replica itself does that for
// commands and queries.
func Floored(replica core.Service, state func() *access.State) core.Service {
	return floored{replica, state}
}

type floored struct {
	core.Service
	state func() *access.State
}

func needsFloor(r core.Request) bool { return operations[r.Kind].needsFloor }

// Submit implements core.Service.
func (f floored) Submit(requests []core.Request) {
	if !slices.ContainsFunc(requests, needsFloor) {
		f.Service.Submit(requests)
		return
	}
	allowed := make([]core.Request, 0, len(requests))
	for _, r := range requests {
		if !needsFloor(r) {
			allowed = append(allowed, r)
		} else if refusal := f.state().Policy.Refuses(r.User, r.Checked); refusal != nil {
			r.Caller.Replied(r.Token, core.Reply{Result: core.Result{Failure: refusal}})
		} else {
			r.Caller = &flooredCall{r, f.state}
			allowed = append(allowed, r)
		}
	}
	if len(allowed) > 0 {
		f.Service.Submit(allowed)
	}
}

// flooredCall checks a request again with its reply, which may be of a later state.
type flooredCall struct {
	request core.Request
	state   func() *access.State
}

// Replied implements core.Caller.
func (c *flooredCall) Replied(token uint64, reply core.Reply) {
	r := &c.request
	if f := c.state().Policy.Refuses(r.User, r.Checked); f != nil && r.Kind != core.RequestResync {
		reply = core.Reply{Result: core.Result{Failure: f}}
	}
	r.Caller.Replied(token, reply)
}

// HasLeft implements core.Leaver.
func (c *flooredCall) HasLeft(uint64) bool { return c.request.IsAbandoned() }
