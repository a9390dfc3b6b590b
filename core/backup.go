package core

// BackupRequest is the data of a RequestBackup: it requests one piece of a stream. The request for
// piece 0 makes the node begin the stream. Pieces must be requested in order; the newest one can be
// requested again, so that a backup survives a broken connection.
type BackupRequest struct {
	Stream uint64 `json:"stream"` // random ID chosen by the client
	Piece  uint64 `json:"piece"`
	// Format is the newest version of the file (persist/backup) that the client can read. Nodes of
	// 0.9 take zero for 1. Later nodes read it only for an export, to choose its format.
	Format int `json:"format,omitzero"`

	// Passes, unless it is zero, makes the stream an export: it has the rows of Collection that many
	// times, at most twice, in a format of their own.
	Passes     int    `json:"passes,omitzero"`
	Collection string `json:"collection,omitzero"`
}

// MaxBackupPiece bounds a piece, in bytes.
const MaxBackupPiece = 256 << 10

// DecodeBackupRequest reads the JSON of a BackupRequest. The error wraps ErrChange.
func DecodeBackupRequest(src []byte) (b BackupRequest, err error) {
	err = decodeStrictly(src, &b)
	return b, err
}

// BackupStatus describes scheduled backups. Last, Name and Bytes are those of the newest verified
// backup at the destination, whichever node made it.
type BackupStatus struct {
	Destination string `json:"destination"`
	EveryMS     int64  `json:"every_ms"`
	Last        int64  `json:"last_ns,omitempty"` // Unix ns; 0: none is known
	Name        string `json:"name,omitempty"`
	Bytes       int64  `json:"bytes,omitempty"`
	Failures    uint64 `json:"failures"`        // failed attempts since the node started
	Error       string `json:"error,omitempty"` // why the last attempt failed, or why backups are late

	// Lost is the name of a backup that the node has seen at Destination, and that is gone although it
	// was not pruned.
	Lost string `json:"lost,omitempty"`

	// Conflict says why a restore would refuse to choose among the histories at Destination. Only the
	// leader of the default machine sets it.
	Conflict string `json:"conflict,omitempty"`

	Archive *ArchiveStatus `json:"archive,omitempty"` // nil: the log is not archived
}

// ArchiveStatus describes the archived log of a machine, as far as a node knows it. A follower
// checks the destination only when LagMS is well above MaxLagMS.
type ArchiveStatus struct {
	Index    Index  `json:"index"`           // the last archived entry; zero: none is known
	LagMS    int64  `json:"lag_ms"`          // the age of the entry after it; zero: there is none
	MaxLagMS int64  `json:"max_lag_ms"`      // as configured
	Error    string `json:"error,omitempty"` // why the last attempt failed
}
