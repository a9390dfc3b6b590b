package connect

import (
	"context"
	"encoding/json"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// surveyTime is the least timeout of a survey: the node that makes it waits for silent ones.
const surveyTime = 5 * time.Second

// ViewOf combines the answers of nodes, asks those about the nodes that have not answered, and
// surveys the other machines of their cluster.
func (o Options) ViewOf(ctx context.Context, nodes []diagnose.Node) *diagnose.View {
	v := diagnose.NewView(nodes)
	v.AdviseFor(diagnose.Reader{
		Flags: o.advice.flagsFor, Curl: o.curl, HasMachine: o.advice.hasMachine,
	})
	if o.isOnNetwork {
		v.Consult(func(endpoint string) (diagnose.Overview, error) { return o.overviewAt(ctx, endpoint) })
	}
	v.Survey(ctx, o.AskDirectory(ctx))
	return v
}

// overviewAt returns the health of the cluster as the node at an endpoint sees it.
func (o Options) overviewAt(ctx context.Context, endpoint string) (s diagnose.Overview, err error) {
	ctx, cancel := context.WithTimeout(ctx, max(o.Timeout, 2*surveyTime)) // nodes, then machines
	defer cancel()
	data, err := Get(ctx, o, endpoint, 0, "/v1/cluster/nodes")
	if err == nil {
		err = json.Unmarshal(data, &s)
	}
	return s, err
}

// AskDirectory returns a function that sends the surveys of a diagnose.View.
func (o Options) AskDirectory(ctx context.Context) diagnose.AskFunc {
	return func(endpoint string, data []byte) ([]byte, error) {
		c, err := o.OfCluster().Connect(client.Config{
			Endpoints: []string{endpoint}, Timeout: max(o.Timeout, surveyTime),
		})
		if err != nil {
			return nil, err
		}
		defer c.Close()
		reply, err := c.Do(ctx, client.Request{Kind: core.RequestDirectory, Data: data, Target: endpoint})
		return reply.Value, err
	}
}
