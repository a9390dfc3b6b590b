package moment

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"testing/iotest"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/machineplugin"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

func TestTimeoutInASnapshotIsNoDamage(t *testing.T) {
	p, err := NewPlayer(defaults.Machine, core.DefaultGroup)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	state, err := p.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer state.Release()
	var body bytes.Buffer
	if _, err := state.WriteTo(&body); err != nil {
		t.Fatal(err)
	}
	plugins := []string{defaults.Machine, ""}
	for n := range 2 * body.Len() {
		head := bytes.NewReader(body.Bytes()[:n/2])
		cut := io.MultiReader(head, iotest.ErrReader(context.DeadlineExceeded))
		_, err := Load(machineplugin.Choice{}, backup.Meta{Plugin: plugins[n%2]}, cut)
		if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, core.ErrCorrupt) {
			t.Fatalf("after %d bytes: got %v, want the timeout", n/2, err)
		}
	}
}
