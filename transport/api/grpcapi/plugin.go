package grpcapi

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/api/internal/operate"
)

func init() {
	plugins.RegisterAPI("grpc", func(e plugins.Env, c Config) (core.Server, error) {
		return New(c, Node{
			MaxRequestBytes: e.Clients.MaxRequestBytes, Log: e.Log, Guard: e.Clients.Guard,
			Surveyor: operate.NewSurveyor(e.Clients.StatusAt, e.Clients.Endpoints), Budget: e.Clients.Budget,
		}), nil
	})
}
