package nodedir

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// maxAudit is the maximum size of AuditName, in bytes.
const maxAudit = 64 << 10

// Audit describes an offline recovery. It is the data of an empty entry before the new
// members in the log, and a file in the data directory, which the node logs whenever it starts.
type Audit struct {
	Recovered bool          `json:"recovered"`
	Time      string        `json:"time"`
	Survivors []core.NodeID `json:"survivors"`
	Lost      []core.NodeID `json:"lost"`
	Last      core.Position `json:"last"`
	Before    string        `json:"before"`
	After     string        `json:"after"`

	Confirm string `json:"confirm,omitempty"` // of the plan; earlier versions may lack it

	core.History // the history that begins with this entry
}

// DecodeAudit decodes an audit; ok is false if data is not an audit.
func DecodeAudit(data []byte) (a Audit, ok bool) {
	err := json.Unmarshal(data, &a)
	return a, err == nil && a.Recovered
}

// ReadAudit reads the audit of a data directory. The result is nil if the group was never
// recovered. Errors: core.ErrCorrupt.
func ReadAudit(fsys vfs.FS, dir string) ([]byte, error) {
	path := filepath.Join(dir, AuditName)
	content, err := readObject(fsys, path, maxAudit)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if _, ok := DecodeAudit(content); !ok {
		return nil, &core.CorruptError{Path: path, Offset: -1,
			Err: errors.New("the file does not hold a valid record of a recovery")}
	}
	return content, nil
}

// WriteAudit makes an encoded Audit the one of a data directory.
func WriteAudit(fsys vfs.FS, dir string, audit []byte) error {
	return vfs.WriteFile(fsys, filepath.Join(dir, AuditName), fileOf(audit))
}
