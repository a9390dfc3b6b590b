package redisapi

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
)

func init() {
	plugins.RegisterAPI("redis", func(e plugins.Env, c Config) (core.Server, error) {
		return New(c, Node{
			MaxRequestBytes: e.Clients.MaxRequestBytes, Guard: e.Clients.Guard, Budget: e.Clients.Budget,
			MaxConns: e.Clients.MaxConns, Log: e.Log,
		}), nil
	})
}
