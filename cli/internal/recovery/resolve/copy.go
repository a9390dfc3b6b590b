package resolve

import (
	"context"
	"os"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupset"
)

// InFile returns a machine whose backup has been copied to a local file.
func InFile(m backupset.Machine, path string) Machine {
	return Machine{Machine: m, Path: path, open: func(context.Context) (*Backup, error) {
		file, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		return newBackup(file, path, m.Bytes)
	}}
}
