package connect

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// AskAll requests the status of all endpoints, and searches for members that have not answered.
// With a Target, it asks only that.
func (o Options) AskAll(ctx context.Context) ([]diagnose.Node, error) { return o.ask(ctx, false) }

// AskMembers is AskAll for a report with a line for each member, also for one that was not found.
func AskMembers(ctx context.Context, o Options) ([]diagnose.Node, error) {
	nodes, err := o.AskAll(ctx)
	if err == nil && o.Target == "" {
		nodes = diagnose.WithMissing(nodes)
	}
	return nodes, err
}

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
	endpoints, config := o.Endpoints, client.Config{Endpoints: o.Addresses(), Timeout: o.Timeout}
	if o.Target != "" {
		endpoints, config.Endpoints = []Endpoint{{o.targetID, o.Target}}, []string{o.Target}
	}
	c, err := o.Connect(config)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	nodes := o.askAt(ctx, c, endpoints)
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

// askAt requests the status at each address of some endpoints, concurrently.
func (o Options) askAt(ctx context.Context, c Client, endpoints []Endpoint) []diagnose.Node {
	answers := make([][]diagnose.Node, len(endpoints))
	var asking sync.WaitGroup
	for i, e := range endpoints {
		asking.Go(func() { answers[i] = o.askName(ctx, c, e) }) // ends within two timeouts
	}
	asking.Wait()
	return slices.Concat(answers...)
}

// askName returns the answer of an endpoint, or of each node if its name has several addresses.
func (o Options) askName(ctx context.Context, c Client, e Endpoint) []diagnose.Node {
	addresses := AddressesOf(ctx, o, e)
	if len(addresses) == 1 {
		return diagnose.Ask(ctx, c, []diagnose.Node{{Endpoint: e.Address, ID: e.ID}})
	}
	var nodes []diagnose.Node
	for _, address := range addresses {
		nodes = append(nodes, diagnose.Node{Endpoint: address})
	}
	answers := diagnose.Ask(ctx, c, nodes)
	if n, ok := soleNode(e, answers); ok {
		n.Endpoint = e.Address
		return []diagnose.Node{n}
	}
	return diagnose.OfName(answers)
}

// soleNode returns the answer that stands for all addresses of an endpoint, if they are those of
// one host, as far as the answers show.
func soleNode(e Endpoint, answers []diagnose.Node) (diagnose.Node, bool) {
	if slices.ContainsFunc(answers, func(n diagnose.Node) bool { return core.IsDenied(n.Err) }) {
		return diagnose.Node{}, false
	}
	answered := slices.DeleteFunc(slices.Clone(answers), func(n diagnose.Node) bool {
		return n.Status == nil
	})
	if len(answered) == 0 {
		n := answers[0]
		n.ID = e.ID
		return n, e.ID != 0
	}
	n := answered[0]
	mayHaveOthers := n.Status.Discovery != nil && len(answered) < len(answers)
	return n, len(diagnose.OfName(answered)) == 1 && !mayHaveOthers
}
