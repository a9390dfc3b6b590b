package node

import (
	"context"
	"os"

	"github.com/tidelock-raft/tidelock/cli/internal/supervisor"
	"github.com/tidelock-raft/tidelock/cli/internal/systemd"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// supervised is server.Run with notifications for systemd or tidelock up, if they ask for them.
func supervised(ctx context.Context, c server.Config) error {
	notifier, err := systemd.New(os.Getenv, c.Log)
	if err != nil {
		return err
	}
	ctx, report := supervisor.Attend(ctx)
	n, err := server.Start(ctx, c)
	if n == nil {
		return err
	}
	go report(n.Status, n.Done())               // ends with the node
	go logCatchingUp(n.Status, c.Log, n.Done()) // ends with the node
	if notifier != nil {
		notifier.Run(ctx, n)
	}
	<-n.Done()
	return n.Close()
}
