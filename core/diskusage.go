package core

// DiskUsage describes the files of a data directory that are on its file system, as of the last
// second. It must not be modified.
type DiskUsage struct {
	// Dir is the absolute path of the directory. A node that waits to start omits it, because it
	// cannot check who asks.
	Dir string `json:"dir,omitempty"`

	Log       FileTotal `json:"log"` // all files of the store
	Snapshots FileTotal `json:"snapshots"`
	Uploads   FileTotal `json:"uploads"`   // backups that are being restored
	SetAside  FileTotal `json:"set_aside"` // by rejoin and recover, and unused stores
	Rest      FileTotal `json:"rest"`      // the reserve and the records of the node

	// ReusableBytes is the part of Log that is free, but only for entries. A start frees it.
	ReusableBytes uint64 `json:"reusable_bytes,omitempty"`

	// SetAsideNames are the largest files and directories of SetAside, relative to Dir. They
	// omit the stores that the operator has renamed.
	SetAsideNames []string `json:"set_aside_names,omitempty"`
	// Machines are those that take the most space, the largest first.
	Machines []MachineUsage `json:"machines,omitempty"`
}

// FileTotal is a number of files and directories, and the length of the files.
type FileTotal struct {
	Files uint64 `json:"files"`
	Bytes uint64 `json:"bytes"`
}

// MachineUsage is what the replica of a machine keeps on a disk.
type MachineUsage struct {
	Name          string `json:"name"`
	SnapshotBytes uint64 `json:"snapshot_bytes"` // of its newest snapshot
	LogBytes      uint64 `json:"log_bytes"`      // of the entries after it
}
