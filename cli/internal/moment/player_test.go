package moment

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"
	"testing/iotest"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

func TestTimeoutInASnapshotIsNoDamage(t *testing.T) {
	p, err := NewPlayer(defaults.Machine, nil, core.DefaultGroup)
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
	for n := range body.Len() {
		head := bytes.NewReader(body.Bytes()[:n])
		cut := io.NopCloser(io.MultiReader(head, iotest.ErrReader(context.DeadlineExceeded)))
		err := p.Begin(core.SnapshotMeta{}, func() (io.ReadCloser, error) { return cut, nil })
		if !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, core.ErrCorrupt) {
			t.Fatalf("after %d bytes: got %v, want the timeout", n, err)
		}
	}
}
