package httpapi

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/api/internal/operate"
)

func init() {
	plugins.RegisterAPI("http", func(e plugins.Env, c Config) (core.Server, error) {
		s, err := New(c, Node{
			Address: string(e.Listen), MaxRequestBytes: e.Clients.MaxRequestBytes, Log: e.Log,
			Surveyor: operate.NewSurveyor(e.Clients.StatusAt, e.Clients.Endpoints),
			Guard:    e.Clients.Guard, Monitor: e.Clients.Monitor, Budget: e.Clients.Budget,
			safety: &safetySurveys{check: e.Clients.CheckSafety},
		})
		if err != nil {
			return nil, err
		}
		s.history = e.Clients.History
		return s, nil
	})
}
