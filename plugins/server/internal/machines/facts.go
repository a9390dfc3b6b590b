package machines

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/internal/placement"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/replicas"
)

// factsTime bounds the wait for the facts of a node.
const factsTime = time.Second

// nodeFacts are what a node contributes to placement.Facts.
type nodeFacts struct {
	Offer placement.Offer                 `json:"offer"`
	Needs map[core.GroupID]placement.Need `json:"needs,omitempty"` // of its replicas
}

// ownFacts returns those of this node.
func (o *Operations) ownFacts() nodeFacts {
	f := nodeFacts{Needs: map[core.GroupID]placement.Need{}, Offer: placement.Offer{
		RoomBytes: o.config.RoomBytes(), Services: slices.Sorted(maps.Keys(o.config.Services)),
		Libraries: o.config.Libraries, Machines: map[string]access.Machines{},
		Webhooks: o.config.Webhooks,
	}}
	for name, s := range o.config.Services {
		if machines := s.Machines(); len(machines) > 0 {
			f.Offer.Machines[name] = machines
		}
	}
	for _, r := range o.config.Replicas.Others() {
		f.Needs[r.ID()] = placement.Need{
			Bytes: o.config.ReplicaBytes(r.ID()), Services: replicas.ServicesOf(r.Machine()),
			Libraries: replicas.LibrariesOf(r.Machine()), Machine: r.Name(),
		}
	}
	return f
}

// Facts asks the members that are not down what they have, and what their replicas need. The
// directory must be enabled.
func (o *Operations) Facts(ctx context.Context) placement.Facts {
	d := o.config.Cluster.Directory()
	return o.factsOf(ctx, slices.DeleteFunc(o.members(), func(id core.NodeID) bool {
		n, _ := d.Node(id)
		return n.Down
	}))
}

// factsOf asks some nodes. A machine needs the space of its largest replica.
func (o *Operations) factsOf(ctx context.Context, ids []core.NodeID) placement.Facts {
	ctx, cancel := context.WithTimeout(ctx, factsTime)
	defer cancel()
	answers := make([]*nodeFacts, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		asking.Go(func() { answers[i] = o.askFacts(ctx, id) }) // ends with ctx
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
			}
		}
	}
	return f
}

// askFacts returns the facts of a node, or nil if it does not answer. A node of version 0.3 refuses
// the call. It gets replicas as it did then: as if it had the space, and the services of this node.
func (o *Operations) askFacts(ctx context.Context, id core.NodeID) *nodeFacts {
	f := new(nodeFacts)
	data, err := o.config.Relay.Call(ctx, id, callFacts, nil)
	if _, isRefused := errors.AsType[*core.Failure](err); isRefused {
		f.Offer.RoomBytes, f.Offer.Services = math.MaxInt64, slices.Sorted(maps.Keys(o.config.Services))
	} else if err != nil || json.Unmarshal(data, f) != nil {
		return nil
	}
	return f
}
