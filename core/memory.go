package core

// CodeMemoryFull is the code of the Failure with which a leader refuses a command that a node has
// no memory for. The command was not executed. No script can use this code.
const CodeMemoryFull = "memory-full"

// MemoryStatus describes the memory of a node.
type MemoryStatus struct {
	// UsedBytes is the memory in use, without garbage and without the requests of clients. For a
	// machine in Go, it includes the room for the copies that a snapshot needs.
	UsedBytes int64 `json:"used_bytes"`
	// GapBytes is what the Lua machines hold beyond their contents: old versions of rows, and the
	// gaps that deleted ones have left. The node frees most of it by itself, unless a snapshot, a
	// backup or a query still reads it.
	GapBytes int64 `json:"gap_bytes,omitempty"`
	// LimitBytes is the limit of the control group, ulimit or the host, less what other processes
	// hold under it; 0: unknown. LimitBy is its source: a system file, RLIMIT_AS or RLIMIT_DATA.
	LimitBytes int64  `json:"limit_bytes,omitempty"`
	LimitBy    string `json:"limit_by,omitempty"`
	// SoftLimitBytes is GOMEMLIMIT; 0: it is not set.
	SoftLimitBytes int64 `json:"soft_limit_bytes,omitempty"`
}
