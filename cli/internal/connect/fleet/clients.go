package fleet

import (
	"context"
	"fmt"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// clients makes the clients of machines from a few clients of the cluster, whose connections they
// share. Its methods may be called from several goroutines.
type clients struct {
	dial func(client.Config) (connect.Client, error)

	mu       sync.Mutex
	byConfig map[string]connect.Client
}

func newClients(dial func(client.Config) (connect.Client, error)) *clients {
	return &clients{dial: dial, byConfig: map[string]connect.Client{}}
}

// connect is a connect.Env.Connect.
func (cs *clients) connect(config client.Config) (connect.Client, error) {
	if config.Machine == "" {
		return cs.dial(config)
	}
	c, err := cs.shared(config)
	if err != nil {
		return nil, err
	}
	if cluster, canShare := c.(*client.Client); canShare {
		c, err = cluster.On(config.Machine)
	} else {
		c, err = cs.dial(config)
	}
	if err != nil {
		return nil, err
	}
	return finishing{c}, nil
}

// shared returns the client of the cluster for a configuration. It stays open until close.
func (cs *clients) shared(config client.Config) (connect.Client, error) {
	config.Machine = ""
	key := fmt.Sprint(config.Endpoints, config.Cluster, config.Timeout, config.NoSession)
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if c, ok := cs.byConfig[key]; ok {
		return c, nil
	}
	c, err := cs.dial(config)
	if err == nil {
		cs.byConfig[key] = c
	}
	return c, err
}

func (cs *clients) close() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, c := range cs.byConfig {
		_ = c.Close() // every request has ended
	}
}

// finishing is a client that waits for the outcome of a command that it has begun, even after an
// interrupt. Otherwise the state of every machine in progress would be unknown.
type finishing struct{ connect.Client }

// Do implements connect.Client.
func (c finishing) Do(ctx context.Context, r client.Request) (client.Reply, error) {
	if r.Kind == core.RequestCommand && ctx.Err() == nil {
		ctx = context.WithoutCancel(ctx) // the timeout of the client bounds the request
	}
	return c.Client.Do(ctx, r)
}
