package node

import (
	"context"
	"errors"
	"os"

	"github.com/tidelock-raft/tidelock/cli/internal/process/container"
	"github.com/tidelock-raft/tidelock/cli/internal/process/supervisor"
	"github.com/tidelock-raft/tidelock/cli/internal/process/systemd"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// supervised is server.Run with notifications for systemd, tidelock up or the health check of a
// container, if they ask for them.
func supervised(ctx context.Context, c server.Config) error {
	notifier, err := systemd.New(os.Getenv, c.Log)
	if err != nil {
		return err
	}
	ctx, report := supervisor.Attend(ctx)
	health := container.Announce(c.Log)
	defer health.Close()
	n, err := server.Start(ctx, c)
	if errors.Is(err, context.Canceled) && ctx.Err() != nil {
		c.Log.Info("node is stopping before it has started")
		return nil
	}
	if n == nil {
		return err
	}
	var apis []clients.API
	for _, api := range c.APIs {
		apis = append(apis, clients.API(api))
	}
	health.Serving(container.Server{Address: n.Addr(), TLS: c.APITLS.Files}, apis)
	go report(n.Status, n.Done())               // ends with the node
	go logCatchingUp(n.Status, c.Log, n.Done()) // ends with the node
	if notifier != nil {
		notifier.Run(ctx, n)
	}
	<-n.Done()
	return n.Close()
}
