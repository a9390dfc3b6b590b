package connect

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Upgrade raises the cluster to the newest feature level; with plan it only returns the report. If
// a member runs an earlier version, the error is a *core.Failure that names it.
func (s *Session) Upgrade(ctx context.Context, plan bool) (core.ChangeReport, client.Reply, error) {
	if s.options.OnMachine != "" { // a machine follows the cluster, and refuses the change itself
		cluster, err := s.options.OfCluster().Open()
		if err != nil {
			return core.ChangeReport{}, client.Reply{}, err
		}
		defer cluster.Close()
		return cluster.Upgrade(ctx, plan)
	}
	report, reply, err := s.Change(ctx, core.Change{Level: core.NewestFeatureLevel(), Plan: plan})
	if f := (*core.Failure)(nil); errors.As(err, &f) && strings.Contains(f.Message, `"level"`) {
		leader := "the leader"     // it does not know the field
		status, _ := s.Status(ctx) // without it, the leader is not named
		if g, _ := status.Group(core.DefaultGroup); g.Leader != 0 {
			leader = fmt.Sprintf("node %d, the leader,", g.Leader)
		}
		err = &core.Failure{Code: f.Code, Message: leader + " runs an earlier version"}
	}
	return report, reply, err
}

// Lagging returns the machines that are below the feature level of the cluster. The node waits a
// moment for them to follow.
func (s *Session) Lagging(ctx context.Context) (lags []directory.Lag, err error) {
	reply, err := s.administer(ctx, core.RequestDirectory, directory.Request{Verb: directory.Lagging})
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(reply.Value, &lags); err != nil {
		return nil, fmt.Errorf("decode answer of %s: %w", reply.Endpoint, err)
	}
	return lags, nil
}
