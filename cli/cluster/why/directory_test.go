package why

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestCommandForADamagedDirectoryCanBePasted(t *testing.T) {
	got := badDirectory(1, "-rf", core.ErrCorrupt, elsewhere{hasDefault: true}).Next
	if !strings.HasSuffix(got[0], ": tidelock rejoin ./-rf") {
		t.Errorf("got %q", got)
	}
}

func TestOnlyNodeIsToldToRestore(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "d")
	n, err := server.Start(t.Context(), server.Config{
		ID: 1, Dir: dir, Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0",
	})
	if err == nil {
		err = n.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	got := badDirectory(1, dir, core.ErrCorrupt, elsewhere{hasDefault: true}).Next
	if len(got) != 3 || !strings.HasSuffix(got[2], "tidelock restore") {
		t.Errorf("got %q", got)
	}
}
