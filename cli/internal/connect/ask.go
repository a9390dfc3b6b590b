package connect

import (
	"context"
	"fmt"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// AskAll requests the status of all endpoints, and searches for members that have not answered.
// With a Target, it asks only that.
func (o Options) AskAll(ctx context.Context) ([]diagnose.Node, error) { return o.ask(ctx, false) }

// AskForHealth is AskAll for a verdict on the cluster: see diagnose.Confirm. If no node answers and
// one denies access, it returns the nodes beside that error. It fails for the nodes of another
// cluster than o.Cluster.
func (o Options) AskForHealth(ctx context.Context) ([]diagnose.Node, error) {
	nodes, err := o.ask(ctx, true)
	if err == nil {
		err = o.checkCluster(nodes)
	}
	return nodes, err
}

// checkCluster returns an error if all nodes that have answered belong to another cluster than
// o.Cluster. A mixture of clusters is left to the diagnosis.
func (o Options) checkCluster(nodes []diagnose.Node) (err error) {
	for _, n := range nodes {
		switch {
		case o.Cluster == 0 || n.Status == nil:
		case n.Status.Cluster == 0: // a gateway that has reached no node
		case n.Status.Cluster == o.Cluster:
			return nil
		default:
			err = exit.Mark(fmt.Errorf("no endpoint is of the cluster that --cluster names; %s belongs "+
				"to %v", n.Endpoint, originOf(*n.Status)), client.ErrUnavailable)
		}
	}
	return err
}

func (o Options) ask(ctx context.Context, confirms bool) ([]diagnose.Node, error) {
	var nodes []diagnose.Node
	for _, e := range o.Endpoints {
		if o.Target == "" || o.Target == e.Address {
			nodes = append(nodes, diagnose.Node{Endpoint: e.Address, ID: e.ID})
		}
	}
	if len(nodes) == 0 {
		nodes = append(nodes, diagnose.Node{Endpoint: o.Target})
	}
	config := client.Config{Timeout: o.Timeout}
	for _, n := range nodes {
		config.Endpoints = append(config.Endpoints, n.Endpoint)
	}
	c, err := o.Connect(config)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	nodes = diagnose.Ask(ctx, c, nodes)
	if err := noMachine(nodes); err != nil {
		return nil, err
	}
	for _, n := range nodes {
		if core.IsDenied(n.Err) && diagnose.Reachable(nodes) != nil {
			return nodes, n.Err
		}
	}
	if o.Target == "" && confirms {
		nodes = diagnose.AskSeen(ctx, c, nodes)
	}
	if o.Target == "" {
		nodes = diagnose.Search(ctx, c, nodes)
	}
	if o.Target == "" && o.isGuessed {
		nodes = diagnose.WithoutGuesses(nodes)
	}
	if confirms {
		nodes = diagnose.Confirm(ctx, c, nodes)
	}
	return nodes, nil
}
