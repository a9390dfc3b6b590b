package whole

import (
	"bytes"
	"encoding/json"
	"io"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

func TestBackupForAnOlderReaderHasNoGuardOfAnUndo(t *testing.T) {
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) {
		f.put("k", "v")
		must(f.CallOn(1, core.DefaultMachine, "@undo", "guard", "12345678"))
		for format, want := range map[int]bool{7: false, 8: true} {
			var file bytes.Buffer
			for r := (core.BackupRequest{Stream: uint64(format), Format: format}); ; r.Piece++ {
				request := core.Request{Kind: core.RequestBackup, Data: must(json.Marshal(r))}
				piece := must(f.Host(1).Do(t.Context(), request)).Result.Value
				if len(piece) == 0 {
					break
				}
				file.Write(piece)
			}
			state := must(io.ReadAll(must(backup.NewReader(&file, "backup"))))
			if got := bytes.Contains(state, []byte("TLOCKUND")); got != want {
				t.Errorf("format %d: got a guard: %v, want %v", format, got, want)
			}
		}
	})
}
