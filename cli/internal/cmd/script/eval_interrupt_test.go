package script

import (
	"context"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/script/eval"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestInterruptOfEvalIsNoOutage(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	err := eval.Run(ctx, connect.Options{}, "", eval.Patience)
	if body := exit.BodyOf(err); body.Error != "cancelled" {
		t.Errorf("got %+v, want cancelled", body)
	}
}
