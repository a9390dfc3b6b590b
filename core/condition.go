package core

// DiskStatus describes the disk of a node's log. Times include waiting for a processor.
type DiskStatus struct {
	State     string `json:"state"`      // ok, hung (a write does not return) or full
	MeanMS    int64  `json:"mean_ms"`    // of up to DiskWrites writes in the last 10 s; 0: none
	PendingMS int64  `json:"pending_ms"` // since the present write began; 0: there is none
	FreeBytes uint64 `json:"free_bytes,omitempty"`
	SizeBytes uint64 `json:"size_bytes,omitempty"` // of the file system; 0: not known
}

// The states of a disk.
const (
	DiskOK   = "ok"
	DiskHung = "hung"
	DiskFull = "full"
)

// DiskWrites is the most writes that DiskStatus.MeanMS is taken from.
const DiskWrites = 32

// WorkStatus has counters since the start of the node. Times include waiting for a processor.
type WorkStatus struct {
	Writes         uint64 `json:"writes"` // to the log, each synced
	WrittenEntries uint64 `json:"written_entries"`
	WriteNS        int64  `json:"write_ns"` // total time of writes
	Applies        uint64 `json:"applies"`  // batches of entries applied by machines
	AppliedEntries uint64 `json:"applied_entries"`
	ApplyNS        int64  `json:"apply_ns"` // total time of batches
}

// ClientsStatus describes the connections of a node's clients. Their buffers hold replies that are
// not written yet, and incomplete requests.
type ClientsStatus struct {
	Connections int    `json:"connections"`
	HeldBytes   int64  `json:"held_bytes"` // in the Budget of all clients
	Dropped     uint64 `json:"dropped"`    // disconnected since the start for reading too slowly
}

// PeerStatus describes a node's connection with another.
type PeerStatus struct {
	Node    NodeID `json:"node"`
	HeardMS int64  `json:"heard_ms"`        // since its newest message; -1: none has arrived
	Error   string `json:"error,omitempty"` // why nothing can be sent to it, MaxTroubleBytes at most
	API     string `json:"api,omitempty"`   // its address for clients, if known

	// GreetedMS is for how long the node has sent it several messages a second, as voters do even
	// while another leads. Zero: it does not, or is of an earlier version.
	GreetedMS int64 `json:"greeted_ms,omitempty"`
}

// PeerPort describes where a transport of a node listens for peers.
type PeerPort struct {
	Transport string `json:"transport"`
	Addr      Addr   `json:"addr"`
	TLS       string `json:"tls"`               // off, optional or required
	Exposed   bool   `json:"exposed,omitempty"` // other machines can connect
}

// CertificateStatus describes a file of certificates: the node's own, or those of its authorities.
type CertificateStatus struct {
	File  string `json:"file"`
	Ends  string `json:"ends,omitempty"`  // RFC 3339; the earliest end of all certificates in the file
	Error string `json:"error,omitempty"` // why other nodes refuse it, if this node can tell

	Clients bool `json:"clients,omitempty"` // it is used with clients, not with peers
}

// ScriptStatus reports that the script in the log differs from the one that the node was started
// with.
type ScriptStatus struct {
	Runs  string `json:"runs"`
	Local string `json:"local"`
}

// LongCommand describes an entry whose execution has held up all later ones.
type LongCommand struct {
	Index    Index  `json:"index"`
	Function string `json:"function"`
	User     string `json:"user,omitempty"`
	Language uint32 `json:"language"` // the version of the language that the script ran in
	MS       int64  `json:"ms"`       // it has run at least so long
	Running  bool   `json:"running,omitempty"`
	AgoMS    int64  `json:"ago_ms,omitempty"` // since it has ended
}

// LostKeysStatus counts the tables that one place of a script has encoded without some of their
// keys since the node started, as version 6 of the language does with some lists that have holes.
type LostKeysStatus struct {
	Place      string `json:"place"` // "file:line", or the function that returned the tables
	Into       string `json:"into"`  // row, result, event, timer, json.encode or msgpack.pack
	Collection string `json:"collection,omitempty"`
	Count      uint64 `json:"count"`
	Index      Index  `json:"index,omitempty"` // of the last command; zero: only queries
}

// ServiceStatus describes an outside service, and the calls of the script to it.
type ServiceStatus struct {
	Name         string `json:"name"`
	IsConfigured bool   `json:"configured"`       // on this node
	IsDeclared   bool   `json:"declared"`         // by the running script
	IsPaused     bool   `json:"paused,omitempty"` // after a restore or a recovery
	Pending      int    `json:"pending"`
	Held         int    `json:"held"`

	// Only on the leader: why the last attempt has failed, and for how long all have.
	Error     string `json:"error,omitempty"`
	FailingMS int64  `json:"failing_ms,omitempty"`
}

// HasService reports whether the configuration of the node has an outside service.
func (s NodeStatus) HasService(name string) bool {
	for _, service := range s.Services {
		if service.Name == name {
			return service.IsConfigured
		}
	}
	return false
}

// MaxTroubleBytes bounds the text of a Trouble.
const MaxTroubleBytes = 256

// Trouble is the error of sending messages to a node.
type Trouble struct {
	Node  NodeID
	Error string
}

// Diagnoser is a Transport that reports the errors of its connections.
type Diagnoser interface {
	Transport
	// Troubles lists the nodes that could not be reached at the last attempt. It may be called from
	// several goroutines; the caller owns the slice.
	Troubles() []Trouble
}
