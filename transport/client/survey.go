package client

import (
	"context"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// Survey returns the replicas of all nodes, and one node's copy of the directory. It needs no
// leader. A node that is cut off reports the others as silent, so if at most half of the nodes have
// answered, Survey asks again at a node that knows a leader.
func (c *Client) Survey(ctx context.Context) (*directory.Census, error) {
	c, release := c.cluster()
	defer release()
	census, reply, err := c.surveyAt(ctx, "")
	if err != nil || haveMostAnswered(census) {
		return census, err
	}
	if endpoint := c.endpointWithLeader(ctx); endpoint != "" && endpoint != reply.Endpoint {
		if better, _, err := c.surveyAt(ctx, endpoint); err == nil {
			return better, nil
		}
	}
	return census, nil
}

// surveyAt requests the survey of the node at an endpoint, or of any node if endpoint is empty.
func (c *Client) surveyAt(ctx context.Context, endpoint string) (*directory.Census, Reply, error) {
	census := &directory.Census{}
	reply, err := c.ask(ctx, endpoint, directory.Request{Verb: directory.Survey}, census)
	if err != nil {
		return nil, reply, err
	}
	if census.Directory == nil {
		census.Directory = new(directory.Directory)
	}
	return census, reply, nil
}

func haveMostAnswered(c *directory.Census) bool {
	silent := 0
	for _, h := range c.Nodes {
		if h.Error != "" {
			silent++
		}
	}
	return silent == 0 || 2*silent < len(c.Nodes)
}

// endpointWithLeader returns the first endpoint that answers with a status which names a leader, or
// nothing. It waits for at most Config.AttemptTimeout.
func (c *Client) endpointWithLeader(ctx context.Context) (found string) {
	ctx, cancel := context.WithTimeout(ctx, c.config.AttemptTimeout)
	defer cancel()
	var first sync.Once
	var requests sync.WaitGroup
	for _, endpoint := range c.Endpoints() {
		requests.Go(func() { // ends with ctx
			status, _ := c.Status(ctx, endpoint) // a refusal comes with the leader
			if g, _ := status.Group(core.DefaultGroup); g.Leader != 0 {
				first.Do(func() { found = endpoint })
				cancel()
			}
		})
	}
	requests.Wait()
	return found
}
