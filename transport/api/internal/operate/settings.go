package operate

import (
	"bytes"
	"context"
	"encoding/json"
	"io"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// upgraded is the answer to the operation upgrade. Its JSON form is stable.
type upgraded struct {
	FeatureLevel core.FeatureLevel `json:"feature_level"` // after the upgrade
	Plan         bool              `json:"plan,omitempty"`
	Left         []directory.Lag   `json:"left"` // the cluster raises them by itself
}

// upgrade raises the feature level of the cluster unless it is the newest, or plans that.
func (c Cluster) upgrade(ctx context.Context, arguments []byte) ([]byte, error) {
	rest, isPlan, err := cutPlan(arguments)
	if err != nil {
		return nil, err
	}
	if len(rest) > 0 {
		return nil, api.Malformed("upgrade accepts only the argument plan")
	}
	if err := api.Authorize(ctx, c.Guard, access.Operation("change")); err != nil {
		return nil, err
	}
	out := upgraded{FeatureLevel: core.NewestFeatureLevel(), Plan: isPlan, Left: []directory.Lag{}}
	hasLevel := func() bool {
		var g core.GroupStatus
		_, _ = c.status(ctx, func(s core.NodeStatus) ([]byte, error) { // Submit reports a denial
			g, _ = s.Group(core.DefaultGroup)
			return nil, nil
		})
		out.FeatureLevel = max(out.FeatureLevel, g.FeatureLevel)
		return g.FeatureLevel == out.FeatureLevel && !g.Upgrading
	}
	if !hasLevel() {
		change := directory.Encode(core.Change{Level: out.FeatureLevel, Plan: isPlan})
		if _, err := c.Submit(core.RequestChange, change); err != nil && !hasLevel() {
			return nil, err
		}
		if isPlan {
			return marshal(out)
		}
	}
	if err := c.askDirectory(directory.Request{Verb: directory.Lagging}, &out.Left); err != nil {
		return nil, err
	}
	return marshal(out)
}

// setMachine commits the size limit of a machine, and begins the move to a number of replicas or
// to some nodes. It does not wait for the move.
func (c Cluster) setMachine(arguments []byte) ([]byte, error) {
	var asked struct {
		Name     string `json:"name"`
		MaxSize  *int64 `json:"max_size"`
		Replicas *int   `json:"replicas"`

		Nodes []core.NodeID `json:"nodes"`
	}
	decoder := json.NewDecoder(bytes.NewReader(orEmpty(arguments)))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&asked); err != nil {
		return nil, api.Malformed("the arguments must be a JSON object with name, and any of max_size "+
			"(bytes), replicas and nodes: %.200v", err)
	}
	if _, err := decoder.Token(); err != io.EOF {
		return nil, api.Malformed("the arguments must be one JSON object")
	}
	r := directory.Request{Verb: directory.Set, Name: asked.Name, MaxSize: asked.MaxSize}
	r.Nodes = asked.Nodes
	if asked.Replicas != nil {
		if r.Replicas = *asked.Replicas; r.Replicas == 0 {
			return nil, api.Malformed("replicas must be odd and from 1 to %d, got 0", directory.MaxReplicas)
		}
	}
	data := directory.Encode(r)
	if _, err := directory.DecodeRequest(data); err != nil {
		return nil, api.Malformed("%v", err)
	}
	reply, err := c.Submit(core.RequestDirectory, data)
	var g directory.Group
	if err == nil && len(reply.Result.Value) > 0 {
		err = json.Unmarshal(reply.Result.Value, &g)
	}
	if err != nil {
		return nil, err
	}
	return marshal(struct {
		Machine  string        `json:"machine"`
		MaxSize  *int64        `json:"max_size,omitempty"`
		Replicas []core.NodeID `json:"replicas,omitempty"`
		Moving   bool          `json:"moving,omitempty"` // Replicas are those after the move
	}{r.Name, r.MaxSize, g.Replicas, g.IsMoving()})
}
