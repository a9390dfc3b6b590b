package relay

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

const (
	// detourTime is how long a survey waits for a node before it also asks through others.
	detourTime = minSilence / 4
	// maxDetours bounds those others. With two, one of them may be down.
	maxDetours = 2
)

// Survey asks the members for their replicas, and waits for them until ctx ends, or a little longer
// than Config.Silence. It sends nothing unless the directory is enabled. callsOf is that of
// directory.Request.
func (r *Relay) Survey(
	ctx context.Context, members []core.NodeID, callsOf ...core.GroupID,
) directory.Census {
	d := r.config.Directory()
	census := directory.Census{Directory: d.WithoutScripts(), Nodes: []directory.Holding{}}
	if !d.IsEnabled() {
		return census
	}
	ctx, cancel := context.WithTimeout(ctx, r.surveyTime())
	defer cancel()
	census.Nodes = make([]directory.Holding, len(members))
	var asking sync.WaitGroup
	for i, node := range slices.Sorted(slices.Values(members)) {
		others := r.others(node, members)
		d := detours{others[:min(len(others), maxDetours)], detourTime}
		asking.Go(func() { census.Nodes[i] = r.holding(ctx, node, d, callsOf) }) // ends with ctx
	}
	asking.Wait()
	return census
}

// StatusOfNode asks a node for its own status, with core.DefaultGroup, and waits as long as Survey.
// The answer is never from before the call.
func (r *Relay) StatusOfNode(ctx context.Context, node core.NodeID) (core.NodeStatus, error) {
	ctx, cancel := context.WithTimeout(ctx, r.surveyTime())
	defer cancel()
	var reply core.Reply
	if node == r.config.Node {
		reply = r.localStatus(core.DefaultGroup)
	} else {
		q := core.Request{Group: core.DefaultGroup}
		reply = r.await(ctx, &call{op: opStatus, target: node, Request: q})
	}
	var s core.NodeStatus
	value, err := valueOf(reply)
	if err == nil {
		err = json.Unmarshal(value, &s)
	}
	if err != nil {
		return core.NodeStatus{}, err
	}
	for i := range s.Groups { // localStatus has replaced the role
		g := &s.Groups[i]
		g.Role, g.Replica = "follower", 0
		if g.Leader == s.Node {
			g.Role = "leader"
		}
	}
	return s, nil
}

// surveyTime is how long a survey waits for a node.
func (r *Relay) surveyTime() time.Duration { return r.config.Silence + minSilence/4 }

// Search asks a node for its replicas, directly and through all other members, until ctx ends. The
// directory must be enabled.
func (r *Relay) Search(
	ctx context.Context, node core.NodeID, members []core.NodeID,
) directory.Holding {
	return r.holding(ctx, node, detours{through: r.others(node, members)}, nil)
}

// detours are the members through which a node is asked, and when.
type detours struct {
	through []core.NodeID
	after   time.Duration
}

// others returns the members besides a node and this one.
func (r *Relay) others(node core.NodeID, members []core.NodeID) []core.NodeID {
	return slices.DeleteFunc(slices.Clone(members), func(id core.NodeID) bool {
		return id == node || id == r.config.Node
	})
}

func (r *Relay) holding(
	ctx context.Context, node core.NodeID, d detours, callsOf []core.GroupID,
) directory.Holding {
	if node == r.config.Node {
		return directory.Holding{Node: node, Replicas: r.config.Holding(callsOf)}
	}
	h := directory.Holding{Node: node}
	var body []byte
	if len(callsOf) > 0 {
		body = directory.Encode(callsOf)
	}
	value, err := valueOf(r.reach(ctx, node, d, body))
	if err == nil {
		err = json.Unmarshal(value, &h.Replicas)
	}
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return Silent(node)
	case err != nil:
		return directory.Holding{Node: node, Error: err.Error()}
	}
	return h
}

// report answers an opHolding.
func (r *Relay) report(body []byte) ([]byte, error) {
	var callsOf []core.GroupID
	if len(body) > 0 && json.Unmarshal(body, &callsOf) != nil || len(callsOf) > directory.MaxCallsOf {
		return nil, fmt.Errorf("malformed list of groups %.32q", body)
	}
	return json.Marshal(r.config.Holding(callsOf))
}

// Silent returns what a survey has of a node that does not answer.
func Silent(node core.NodeID) directory.Holding {
	return directory.Holding{Node: node, Error: fmt.Sprintf("node %d does not answer", node)}
}

// reach returns the reply of a node to opHolding. If that is late or an error, reach also asks
// through other members, as only the link may be cut. If all fail, it returns the direct reply.
func (r *Relay) reach(ctx context.Context, node core.NodeID, d detours, body []byte) core.Reply {
	var asking sync.WaitGroup
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var direct core.Reply
	ended, found := make(chan struct{}), make(chan core.Reply, 1+len(d.through))
	ask := func(c *call) core.Reply {
		reply := r.await(ctx, c)
		if reply.Err == nil {
			found <- reply
			cancel()
		}
		return reply
	}
	asking.Go(func() { // ends with ctx
		direct = ask(&call{op: opHolding, target: node, Request: core.Request{Data: body}})
		close(ended)
	})
	select {
	case <-ended:
	case <-time.After(d.after):
	}
	plain := core.Request{Data: strconv.AppendUint(nil, uint64(node), 10)}
	full := core.Request{Data: fmt.Appendf(nil, "%d %s", node, body)}
	detour := func(via core.NodeID) {
		if body == nil || ask(&call{op: opDetour, target: via, Request: full}).Err != nil &&
			ctx.Err() == nil {
			ask(&call{op: opDetour, target: via, Request: plain})
		}
	}
	for _, via := range d.through {
		if ctx.Err() == nil {
			asking.Go(func() { detour(via) }) // ends with ctx
		}
	}
	asking.Wait()
	if len(found) > 0 {
		return <-found
	}
	return direct
}

// passOn answers an opDetour. Its body is the id of a node in decimal. A space and the body of the
// opHolding may follow.
func (r *Relay) passOn(ctx context.Context, body []byte) core.Reply {
	id, rest, _ := bytes.Cut(body, []byte(" "))
	node, err := strconv.ParseUint(string(id), 10, 64)
	if err != nil || node == 0 {
		return core.Reply{Err: fmt.Errorf("malformed node id %.32q", body)}
	}
	q := core.Request{Data: rest}
	return r.await(ctx, &call{op: opHolding, target: core.NodeID(node), Request: q})
}
