// Package operate carries out the operations on a cluster that the HTTP and gRPC APIs offer: its
// status, the findings of cluster why, and changes of members and machines. It stands apart from
// package api so that the Go client, which imports that package, does not link the findings.
//
// Read next: Cluster.Do.
package operate

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// Submit carries out a request with the options and the limits of an API.
type Submit func(kind core.RequestKind, data []byte) (core.Reply, error)

// memberList is what tidelock cluster members prints.
type memberList struct {
	Node    core.NodeID         `json:"node"` // the node that answered
	Leader  core.NodeID         `json:"leader"`
	Term    core.Term           `json:"term"`
	Members []core.MemberStatus `json:"members"`
}

// Cluster carries out operations on the cluster for one client.
type Cluster struct {
	Service  core.Service
	Surveyor *Surveyor
	Submit   Submit
	Guard    core.Guard // nil: any client may read the status
}

// Do carries out an operation: status, members, machines, nodes, why, health, change, transfer,
// resync, upgrade, set-machine, machine, create-machine or drop-machine. The answer is JSON. Only
// change and those after it have arguments.
func (c Cluster) Do(ctx context.Context, operation string, arguments []byte) ([]byte, error) {
	switch operation {
	case "status":
		return c.status(ctx, func(s core.NodeStatus) ([]byte, error) { return marshal(s) })
	case "members":
		return c.status(ctx, members)
	case "machines":
		return c.Machines(ctx, false)
	case "nodes":
		return c.survey(ctx, func(v *diagnose.View) any { return c.withMachines(ctx, v).Overview() })
	case "why":
		return c.survey(ctx, func(v *diagnose.View) any { return c.withMachines(ctx, v).Report() })
	case "health":
		return health(c.Submit)
	case "change":
		return c.change(core.RequestChange, orEmpty(arguments))
	case "transfer":
		return c.transfer(ctx, arguments)
	case "resync":
		return c.resync(ctx, arguments)
	case "upgrade":
		return c.upgrade(ctx, arguments)
	case "set-machine":
		return c.setMachine(arguments)
	case "machine":
		return c.findMachine(arguments)
	case "create-machine":
		return c.createMachine(arguments)
	case "drop-machine":
		return c.dropMachine(arguments)
	}
	return nil, api.Malformed("unknown operation %q; operations: status, members, nodes, why, "+
		"health, change, transfer, resync, machines, upgrade, set-machine, machine, create-machine, "+
		"drop-machine", operation)
}

// MachineNodes is the operation nodes for a machine other than the default one.
func (c Cluster) MachineNodes(ctx context.Context, name string) ([]byte, error) {
	var missing error
	answer, err := c.survey(ctx, func(v *diagnose.View) (overview any) {
		overview, missing = c.withMachines(ctx, v).OverviewOf(name)
		return overview
	})
	if missing != nil {
		return nil, missing
	}
	return answer, err
}

// CountFindings counts the findings of the operation why. The caller has checked the right to it.
func (c Cluster) CountFindings(ctx context.Context) []diagnose.Count {
	v, err := c.Surveyor.view(ctx, c.Service)
	if v == nil {
		return diagnose.Counts(nil, err)
	}
	return diagnose.Counts(c.withMachines(ctx, v).Findings(), nil)
}

// status answers with a document that is made from the status.
func (c Cluster) status(
	ctx context.Context, document func(core.NodeStatus) ([]byte, error),
) ([]byte, error) {
	if c.Guard == nil {
		return document(c.Service.Status())
	}
	s, err := c.Guard.StatusFor(ctx)
	if err != nil {
		return nil, err
	}
	return document(s)
}

// survey answers with a document that is made from the status of all nodes.
func (c Cluster) survey(ctx context.Context, document func(*diagnose.View) any) ([]byte, error) {
	if err := api.Authorize(ctx, c.Guard, access.Operation("status")); err != nil {
		return nil, err
	}
	v, err := c.Surveyor.view(ctx, c.Service)
	if err != nil {
		return nil, err
	}
	return marshal(document(v))
}

// withMachines adds the other machines of the cluster to a view.
func (c Cluster) withMachines(ctx context.Context, v *diagnose.View) *diagnose.View {
	v.Survey(ctx, func(_ string, data []byte) ([]byte, error) {
		reply, err := c.Submit(core.RequestDirectory, data)
		return reply.Result.Value, err
	})
	return v
}

// transfer transfers leadership, or plans it.
func (c Cluster) transfer(ctx context.Context, arguments []byte) ([]byte, error) {
	rest, isPlan, err := cutPlan(arguments)
	if err != nil {
		return nil, err
	}
	if !isPlan {
		return c.change(core.RequestTransfer, orEmpty(rest))
	}
	t, err := core.DecodeTransfer(orEmpty(rest))
	if err != nil {
		return nil, api.Malformed("%v", err)
	}
	return c.survey(ctx, func(v *diagnose.View) any {
		if v.Leader == nil {
			return diagnose.PlanTransfer(core.GroupStatus{}, 0, t.To)
		}
		return diagnose.PlanTransfer(*v.Leader.Group, v.Leader.ID, t.To)
	})
}

// resync replaces the state of this node, or plans it.
func (c Cluster) resync(ctx context.Context, arguments []byte) ([]byte, error) {
	rest, isPlan, err := cutPlan(arguments)
	if err != nil {
		return nil, err
	}
	if len(rest) > 0 {
		return nil, api.Malformed("resync accepts only the argument plan")
	}
	if !isPlan {
		return c.change(core.RequestResync, nil)
	}
	id := c.Service.Status().Node
	if id == 0 {
		return nil, api.Malformed("resync must be sent to a node, not to a gateway")
	}
	return c.survey(ctx, func(v *diagnose.View) any { return v.PlanResync(id) })
}

// change submits a request whose data and answer are JSON.
func (c Cluster) change(kind core.RequestKind, data []byte) ([]byte, error) {
	reply, err := c.Submit(kind, data)
	if err != nil {
		return nil, err
	}
	if len(reply.Result.Value) == 0 {
		return marshal(map[string]core.Index{"index": reply.Index})
	}
	return reply.Result.Value, nil
}

// cutPlan removes the field plan from arguments. rest is empty if there are no other fields.
func cutPlan(arguments []byte) (rest []byte, isPlan bool, err error) {
	if len(arguments) > core.MaxChangeBytes {
		return nil, false, fmt.Errorf("%w: the arguments have %d bytes, at most %d", core.ErrTooLarge,
			len(arguments), core.MaxChangeBytes)
	}
	var fields map[string]json.RawMessage
	if json.Unmarshal(orEmpty(arguments), &fields) != nil {
		return nil, false, api.Malformed("the arguments must be a JSON object")
	}
	if plan, ok := fields["plan"]; ok && json.Unmarshal(plan, &isPlan) != nil {
		return nil, false, api.Malformed("plan must be true or false")
	}
	delete(fields, "plan")
	if len(fields) > 0 {
		rest, err = marshal(fields)
	}
	return rest, isPlan, err
}

// orEmpty returns the arguments, or an empty object if there are none.
func orEmpty(arguments []byte) []byte {
	if arguments = bytes.TrimSpace(arguments); len(arguments) == 0 {
		return []byte("{}")
	}
	return arguments
}

// members lists the members of the cluster, as this node knows them.
func members(s core.NodeStatus) ([]byte, error) {
	if g, ok := s.Group(core.DefaultGroup); ok {
		return marshal(memberList{s.Node, g.Leader, g.Term, g.Members})
	}
	return nil, core.ErrNoGroup
}

// health commits an entry that changes nothing.
func health(do Submit) ([]byte, error) {
	began := time.Now()
	reply, err := do(core.RequestProbe, nil)
	if err != nil {
		return nil, fmt.Errorf("nothing was committed: %w", err)
	}
	return marshal(struct {
		Leader string     `json:"leader"`
		Index  core.Index `json:"index"` // the index of the committed entry
		TookUS int64      `json:"took_us"`
	}{api.NodeName(reply.Leader), reply.Index, time.Since(began).Microseconds()})
}

// marshal returns the JSON of a document of Go.
func marshal(document any) ([]byte, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(document)
	return bytes.TrimSpace(text.Bytes()), err
}
