package eval

import (
	"context"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestInterruptIsNoOutage(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := Run(ctx, connect.Options{}, "", Patience)
	if body := exit.BodyOf(err); body.Error != "cancelled" {
		t.Errorf("got %+v, want cancelled", body)
	}
}
