package snapshot

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func TestSaveRefusesATerminal(t *testing.T) {
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0) // a new one
	if err != nil {
		t.Fatal(err)
	}
	defer terminal.Close()
	o := Save{File: "-"}
	o.Out, o.Err = terminal, new(strings.Builder)
	o.Connect = func(client.Config) (connect.Client, error) { return new(connecttest.Cluster), nil }
	err = o.run(t.Context())
	if !errors.Is(err, exit.ErrUsage) || !strings.Contains(err.Error(), "is a terminal") {
		t.Errorf("got %v", err)
	}
}
