package machines

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/seeds"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/relay"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/space"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/web/outbox"
)

// factsTime bounds the wait for the facts of a node.
const factsTime = time.Second

// announceTime bounds the wait for members to announce themselves to the directory.
const announceTime = 3 * time.Second

// Facts asks the members that are not down what they have, and what their replicas need. The
// directory must be enabled.
func (o *Operations) Facts(ctx context.Context) placement.Facts {
	return o.inventory.factsIn(ctx, scope{})
}

// scope says which replicas the facts of a node have. The zero value is all.
type scope struct {
	// Brief leaves out the negligible replicas that stay where they are, apart from the largest and
	// that of Group. So the facts for placing one machine do not grow with the number of small ones.
	Brief bool         `json:"brief,omitempty"`
	Group core.GroupID `json:"group,omitempty"`

	Machine string `json:"machine,omitempty"` // the one to be created; see Offer.IsUnrestored
}

// inventory collects the facts for a placement: what the nodes have, and what their replicas need.
type inventory struct {
	cluster  *cluster.State
	replicas *replicas.Set
	relay    *relay.Relay
	seeds    *seeds.Keeper

	// What this node has; see Config.
	services     map[string]*outbox.Service
	webhooks     map[string]access.Machines
	libraries    []core.LibraryStatus
	roomBytes    func() int64
	growthBytes  func() int64
	replicaBytes func(core.GroupID) int64

	memory        func() *core.MemoryStatus
	replicaMemory func(core.GroupID) int64

	notes func() []string // see Config.Unrestored
}

func newInventory(c Config) *inventory {
	return &inventory{
		cluster: c.Cluster, replicas: c.Replicas, relay: c.Relay, seeds: c.Seeds,
		services: c.Services, webhooks: c.Webhooks, libraries: c.Libraries,
		roomBytes: c.RoomBytes, growthBytes: c.GrowthBytes, replicaBytes: c.ReplicaBytes,
		memory: c.Memory, replicaMemory: c.ReplicaMemory, notes: c.Unrestored,
	}
}

// nodeFacts are what a node contributes to placement.Facts.
type nodeFacts struct {
	Offer placement.Offer                 `json:"offer"`
	Needs map[core.GroupID]placement.Need `json:"needs,omitempty"` // of its replicas
}

// answer answers a callFacts.
func (in *inventory) answer(data []byte) ([]byte, error) {
	var s scope
	if len(data) > 0 && json.Unmarshal(data, &s) != nil {
		return nil, answer.Refusal(directory.CodeInvalid, "internal error: a request for this node's "+
			"free capacity is malformed")
	}
	return directory.Encode(in.ownFacts(s)), nil
}

// ownFacts returns those of this node.
func (in *inventory) ownFacts(s scope) nodeFacts {
	f := nodeFacts{Needs: map[core.GroupID]placement.Need{}, Offer: placement.Offer{
		RoomBytes: in.roomBytes(), Services: slices.Sorted(maps.Keys(in.services)),
		Libraries: in.libraries, Machines: map[string]access.Machines{},
		Webhooks: in.webhooks, GrowthBytes: in.growthBytes(),
		IsUnrestored: slices.Contains(in.notes(), s.Machine),
		Held:         map[core.GroupID]placement.Share{core.DefaultGroup: in.shareOf(core.DefaultGroup)},
	}}
	if m := in.memory(); m != nil {
		f.Offer.MemoryLimit, f.Offer.MemoryUsed = m.LimitBytes, m.UsedBytes
	}
	for name, s := range in.services {
		if machines := s.Machines(); len(machines) > 0 {
			f.Offer.Machines[name] = machines
		}
	}
	arrivals := in.seeds.Arrivals() // first, or a state that arrives meanwhile would be in neither
	listed := in.replicas.Others()
	if s.Brief {
		listed, f.Offer.StatesMemory = in.notable(listed, s.Group, f.Offer.MemoryLimit)
	}
	for _, r := range listed {
		held := in.shareOf(r.ID())
		f.Offer.Held[r.ID()] = held
		f.Needs[r.ID()] = placement.Need{
			Bytes: held.Bytes, Services: replicas.ServicesOf(r.Machine()),
			Libraries: replicas.LibrariesOf(r.Machine()), Machine: r.Name(),
			Memory: memoryNeed(r, held, f.Offer.MemoryUsed),
		}
	}
	for _, a := range arrivals {
		need := f.Needs[a.Group]
		need.Bytes, need.Memory = max(need.Bytes, a.Bytes), max(need.Memory, a.Memory)
		need.IsUnplaced = a.IsUnplaced
		f.Needs[a.Group] = need
	}
	return f
}

// notable returns the replicas of brief facts, and placement.Offer.StatesMemory.
func (in *inventory) notable(
	all []*replicas.Replica, asked core.GroupID, limit int64,
) (listed []*replicas.Replica, states int64) {
	d, isPlanned := in.cluster.Directory(), map[core.GroupID]bool{}
	for _, m := range d.Plan {
		isPlanned[m.Group] = m.To != 0 || isPlanned[m.Group]
	}
	var largest *replicas.Replica // of those that are left out
	most := int64(-1)
	for _, r := range all {
		g, memory := d.Group(r.ID()), in.replicaMemory(r.ID())
		isSettled := g != nil && g.State == directory.Ready && !g.IsMoving() && !isPlanned[g.ID]
		if g != nil && g.State != directory.Dropped {
			states += placement.Weighed(memory)
		}
		if !isSettled || r.ID() == asked || !placement.IsNegligible(memory, limit) {
			listed = append(listed, r)
		} else if memory > most {
			largest, most = r, memory
		}
	}
	if largest != nil {
		listed = append(listed, largest)
	}
	return listed, states
}

// memoryNeed returns the memory that another node needs for a replica of this one. held is an
// estimate, which may exceed all that this node uses, or predate the arrival of the state.
func memoryNeed(r *replicas.Replica, held placement.Share, used int64) int64 {
	if held.Memory > used {
		return used
	}
	return max(held.Memory, space.StateMemory(r.Contract()))
}

// shareOf returns what a replica takes of this node, as last measured.
func (in *inventory) shareOf(g core.GroupID) placement.Share {
	return placement.Share{Bytes: in.replicaBytes(g), Memory: in.replicaMemory(g)}
}

// facts returns the facts for placing a new machine.
func (in *inventory) facts(ctx context.Context) placement.Facts {
	return in.factsIn(ctx, scope{Brief: true})
}

// factsIn asks the members that are not down.
func (in *inventory) factsIn(ctx context.Context, s scope) placement.Facts {
	d := in.cluster.Directory()
	return in.ask(ctx, s, slices.DeleteFunc(presentIDs(in.cluster), func(id core.NodeID) bool {
		n, _ := d.Node(id)
		return n.Down
	}))
}

// factsOf is facts for some nodes.
func (in *inventory) factsOf(ctx context.Context, ids []core.NodeID) placement.Facts {
	return in.ask(ctx, scope{Brief: true}, ids)
}

// ask asks some nodes. A machine needs the space of its largest replica.
func (in *inventory) ask(ctx context.Context, s scope, ids []core.NodeID) placement.Facts {
	ctx, cancel := context.WithTimeout(ctx, factsTime)
	defer cancel()
	answers := make([]*nodeFacts, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		asking.Go(func() { answers[i] = in.askFacts(ctx, s, id) }) // ends with ctx
	}
	asking.Wait()
	f := placement.Facts{
		Offers: map[core.NodeID]placement.Offer{}, Needs: map[core.GroupID]placement.Need{},
	}
	for i, a := range answers {
		if a == nil {
			continue
		}
		f.Offers[ids[i]] = a.Offer
		for g, need := range a.Needs {
			services := slices.Concat(f.Needs[g].Services, need.Services)
			slices.Sort(services)
			libraries := slices.DeleteFunc(need.Libraries, func(l core.LibraryStatus) bool {
				return slices.Contains(f.Needs[g].Libraries, l)
			})
			f.Needs[g] = placement.Need{
				Bytes: max(f.Needs[g].Bytes, need.Bytes), Services: slices.Compact(services),
				Libraries: append(f.Needs[g].Libraries, libraries...),
				Machine:   cmp.Or(need.Machine, f.Needs[g].Machine),
				Memory:    max(f.Needs[g].Memory, need.Memory),

				IsUnplaced: f.Needs[g].IsUnplaced || need.IsUnplaced,
			}
		}
	}
	return f
}

// askFacts returns the facts of a node, or nil if it does not answer.
func (in *inventory) askFacts(ctx context.Context, s scope, id core.NodeID) *nodeFacts {
	f := new(nodeFacts)
	data, err := in.relay.Call(ctx, id, callFacts, directory.Encode(s))
	if err != nil || json.Unmarshal(data, f) != nil {
		return nil
	}
	return f
}

// gatherIn returns the facts for a placement. It waits, for announceTime at most, until the
// directory has the members that have answered, or all members.
func (in *inventory) gatherIn(ctx context.Context, s scope, ofAll bool) placement.Facts {
	f, members := in.factsIn(ctx, s), presentIDs(in.cluster)
	isMissing := func(id core.NodeID) bool {
		_, isKnown := in.cluster.Directory().Node(id)
		_, hasAnswered := f.Offers[id]
		return !isKnown && (ofAll || hasAnswered)
	}
	awaitTrue(ctx, announceTime, func() bool { return !slices.ContainsFunc(members, isMissing) })
	if slices.ContainsFunc(members, func(id core.NodeID) bool {
		n, isKnown := in.cluster.Directory().Node(id)
		_, hasAnswered := f.Offers[id]
		return ofAll && isKnown && !n.Down && !hasAnswered
	}) {
		return in.factsIn(ctx, s) // it has started meanwhile
	}
	return f
}

// unplaceable returns the answer to a request for which the directory has too few nodes: the
// refusal, unless a member answers that the directory does not know yet, or still lists as down.
func (in *inventory) unplaceable(ctx context.Context, d *directory.Directory, refusal error) error {
	absent := slices.DeleteFunc(presentIDs(in.cluster), func(id core.NodeID) bool {
		n, isKnown := d.Node(id)
		return isKnown && !n.Down
	})
	offers := in.factsOf(ctx, absent).Offers
	for _, id := range absent {
		if _, hasAnswered := offers[id]; hasAnswered {
			return answer.Busy(fmt.Sprintf("node %d runs, but has not answered the leader of %s yet (%v); "+
				"try again", id, core.DefaultMachine, refusal))
		}
	}
	return answer.Refusal(directory.CodeInvalid, "%v", refusal)
}
