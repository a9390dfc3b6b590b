package native

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/api"
)

func init() {
	plugins.RegisterAPI("native", func(e plugins.Env, _ struct{}) (core.Server, error) {
		return &shared{ended: make(chan struct{}), config: Config{
			APIAddr: e.Clients.APIAddr, History: e.Clients.History, Logger: e.Log, Guard: e.Clients.Guard,
			MaxConns: e.Clients.MaxConns, MaxRequestBytes: e.Clients.MaxRequestBytes,
			Budget: e.Clients.Budget, MaxReplyBytes: api.MaxLargeReplyBytes,
		}}, nil
	})
}
