package connect

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// maxHistoryWait bounds the wait for a cluster to name its history.
const maxHistoryWait = 3 * time.Second

// connector is the type of Env.Connect.
type connector = func(client.Config) (Client, error)

// isSameCluster reports whether the connection x of o and the connection y are known to lead to one
// cluster: they share an address, or their nodes report the same history. It sends no secret.
func (o lockOptions) isSameCluster(ctx context.Context, x, y Context, connectY connector) bool {
	if x.Cluster != "" && y.Cluster != "" && x.Cluster != y.Cluster {
		return false
	}
	if x.SharesAddress(y) {
		return true
	}
	limit := min(o.Timeout, maxHistoryWait)
	history := x.history(ctx, o.anonymous, limit)
	return history != 0 && history == y.history(ctx, connectY, limit)
}

// SharesAddress reports whether the endpoints of two contexts have an address in common.
func (x Context) SharesAddress(y Context) bool {
	others := y.addresses()
	isShared := func(address string) bool { return slices.Contains(others, address) }
	return slices.ContainsFunc(x.addresses(), isShared)
}

// addresses returns the addresses of the endpoints, or none if they are invalid.
func (x Context) addresses() (addresses []string) {
	endpoints, _ := ParseEndpoints(cmp.Or(x.Endpoints, defaultEndpoints))
	for _, e := range endpoints {
		addresses = append(addresses, e.Address)
	}
	return addresses
}

// history returns the first history that an endpoint reports in time, or zero.
func (x Context) history(
	ctx context.Context, connect connector, limit time.Duration,
) core.HistoryID {
	config := client.Config{Endpoints: x.addresses(), Timeout: limit}
	if x.Cluster != "" {
		config.Cluster = core.ClusterIDOf(x.Cluster)
	}
	nodes, err := connect(config)
	if err != nil {
		return 0
	}
	defer nodes.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	found := make(chan core.HistoryID, len(config.Endpoints))
	var asking sync.WaitGroup
	for _, address := range config.Endpoints {
		asking.Go(func() { // ended by cancel or the limit
			status, _ := nodes.Status(ctx, address) // a refusal comes with the history too
			if status.History != nil && status.History.ID != 0 {
				found <- status.History.ID
				cancel()
			}
		})
	}
	asking.Wait()
	close(found)
	return <-found
}
