package core

import "fmt"

// DiskStatus describes the disk of a node's log. Times include waiting for a processor.
type DiskStatus struct {
	State     string `json:"state"`      // ok, hung (a write does not return) or full
	MeanMS    int64  `json:"mean_ms"`    // mean of up to DiskWrites writes in the last 10 s; 0: none
	PendingMS int64  `json:"pending_ms"` // age of the write in progress; 0: none
	FreeBytes uint64 `json:"free_bytes,omitempty"`
	SizeBytes uint64 `json:"size_bytes,omitempty"` // size of the file system; 0: unknown

	// ReserveBytes is the free space that large machines must leave; 0: the node keeps none.
	ReserveBytes uint64 `json:"reserve_bytes,omitempty"`
	// NeededBytes is the free space without which the largest machine has no room to grow on this
	// disk.
	NeededBytes uint64 `json:"needed_bytes,omitempty"`

	FreeInodes uint64 `json:"free_inodes,omitempty"`
	Inodes     uint64 `json:"inodes,omitempty"` // of the file system; 0: unknown or unlimited
	// OutOfInodes says that too few inodes are free for the node's files. FreeBytes is 0 then.
	OutOfInodes bool `json:"out_of_inodes,omitempty"`

	Usage *DiskUsage `json:"usage,omitempty"` // nil: unknown
}

// CodeDiskFull is the code of the Failure with which a leader refuses a command that a disk has no
// room for. The command was not executed. No script can use this code.
const CodeDiskFull = "disk-full"

// The states of a disk.
const (
	DiskOK   = "ok"
	DiskHung = "hung"
	DiskFull = "full"
)

// DiskWrites is the maximum number of writes that DiskStatus.MeanMS averages.
const DiskWrites = 32

// WorkStatus holds counters since the node started. Times include waiting for a processor.
type WorkStatus struct {
	Writes         uint64 `json:"writes"` // synced writes to the log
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
	HeldBytes   int64  `json:"held_bytes"` // charged to the Budget of all clients
	Dropped     uint64 `json:"dropped"`    // disconnected since the start for reading too slowly
}

// PeerStatus describes a node's connection with another.
type PeerStatus struct {
	Node    NodeID `json:"node"`
	HeardMS int64  `json:"heard_ms"`        // time since its last message; -1: none has arrived
	Error   string `json:"error,omitempty"` // why sending to it fails, at most MaxTroubleBytes
	API     string `json:"api,omitempty"`   // its client address, if known

	// GreetedMS is how long the node has been sending it several messages a second, as voters do
	// even while another node leads. Zero: it is not, or it runs an earlier version.
	GreetedMS int64 `json:"greeted_ms,omitempty"`

	// Disk and Incarnation are those of the newest process of it that the node has accepted. Zero:
	// there was none, or the node runs an earlier version. Incarnation rises while the peer writes.
	Disk        DiskID `json:"disk,omitzero"`
	Incarnation uint32 `json:"incarnation,omitzero"`

	// OlderCopy is the node's evidence that Disk was set back, until the peer is accepted again.
	OlderCopy OlderCopy `json:"older_copy,omitzero"`

	// Cause and Unresolved are those of the Trouble behind Error.
	Cause      string `json:"cause,omitempty"`
	Unresolved string `json:"unresolved,omitempty"`
}

// PeerPort describes where a transport of a node listens for peers.
type PeerPort struct {
	Transport string `json:"transport"`
	Addr      Addr   `json:"addr"`
	TLS       string `json:"tls"`               // off, optional or required
	Exposed   bool   `json:"exposed,omitempty"` // other hosts can connect
}

// CertificateStatus describes a file of certificates: the node's own, or those of its authorities.
type CertificateStatus struct {
	File  string `json:"file"`
	Ends  string `json:"ends,omitempty"`  // RFC 3339; earliest expiry of the file's certificates
	Error string `json:"error,omitempty"` // why other nodes reject it, if known

	// Begins is the start of the certificate that Ends, in RFC 3339.
	Begins string `json:"begins,omitempty"`

	Clients bool `json:"clients,omitempty"` // it is used with clients, not with peers

	// UnsignedBy is the file of the authorities, if the Error is that none of them has signed the
	// certificate.
	UnsignedBy string `json:"unsigned_by,omitempty"`
}

// ScriptStatus reports that the script in the log differs from the one that the node was started
// with.
type ScriptStatus struct {
	Runs  string `json:"runs"`
	Local string `json:"local"`
}

// LongCommand describes an entry whose execution delayed all later ones, or such a query.
type LongCommand struct {
	Index    Index  `json:"index"`
	Function string `json:"function"` // empty: unknown
	User     string `json:"user,omitempty"`
	Language uint32 `json:"language"` // the version of the language that the script ran in; 0: Go
	MS       int64  `json:"ms"`       // lower bound of its running time
	Running  bool   `json:"running,omitempty"`
	AgoMS    int64  `json:"ago_ms,omitempty"` // time since it ended

	Last  Index `json:"last,omitempty"`  // the entry is one of Index to Last; zero: it is Index
	Query bool  `json:"query,omitempty"` // it is a query, and has no Index
}

// Subject names the command for people, with its user.
func (c LongCommand) Subject() string {
	kind := "command"
	if c.Query {
		kind = "query"
	}
	switch {
	case c.Function == "":
		return "a " + kind
	case c.User == "":
		return fmt.Sprintf("the %s %q", kind, c.Function)
	}
	return fmt.Sprintf("the %s %q of user %q", kind, c.Function, c.User)
}

// Place says for people where the log has the command.
func (c LongCommand) Place() string {
	switch {
	case c.Query:
		return "a read"
	case c.Last > c.Index:
		return fmt.Sprintf("one of the entries %d to %d", c.Index, c.Last)
	}
	return fmt.Sprintf("entry %d", c.Index)
}

// LostKeysStatus counts the tables that one source location of a script has encoded without some of
// their keys since the node started, as version 6 of the language does with some lists that have
// holes.
type LostKeysStatus struct {
	Place      string `json:"place"` // "file:line", or the function that returned the tables
	Into       string `json:"into"`  // row, result, event, timer, json.encode or msgpack.pack
	Collection string `json:"collection,omitempty"`
	Count      uint64 `json:"count"`
	Index      Index  `json:"index,omitempty"` // the last such command; zero: only queries
}

// IssuerStatus has the settings of an issuer that must be the same on all nodes, and its keys.
type IssuerStatus struct {
	Name     string   `json:"name"`
	URL      string   `json:"url"`
	Audience string   `json:"audience"`
	Claims   []string `json:"claims,omitempty"` // sorted

	AcceptClientID bool        `json:"accept_client_id,omitempty"`
	Keys           *IssuerKeys `json:"keys,omitempty"`

	// The rights of its end users while access control is on. Writes has the machines on which they
	// may call commands. A name that ends with * is a prefix.
	Writes   []string `json:"writes,omitempty"`
	HasQuota bool     `json:"has_quota,omitempty"` // their connections are limited

	LooseGrants []LooseGrant `json:"loose_grants,omitempty"`
}

// LooseGrant is a grant of an issuer's user that gives end users less from LevelStrictGrants on.
// Its first four fields are those of access.Grant.
type LooseGrant struct {
	Role         string `json:"role"`
	On           string `json:"on,omitempty"`
	Machine      string `json:"machine,omitempty"`
	EveryEndUser bool   `json:"every_end_user,omitempty"`

	LosesMachines bool `json:"loses_machines,omitempty"` // it is for several, without a claim
	LosesTopics   bool `json:"loses_topics,omitempty"`   // no grant names its topics
}

// EndingTokens counts tokens of users that will expire.
type EndingTokens struct {
	Count   int   `json:"count"`
	FirstMS int64 `json:"first_ms"` // when the first expires, as Unix time
}

// IssuerKeys describes the keys that a node has of an issuer.
type IssuerKeys struct {
	Usable  int      `json:"usable"`
	Ignored []string `json:"ignored,omitempty"`  // the id of each other key, and the reason
	ValidMS int64    `json:"valid_ms,omitempty"` // how long they are used without another fetch

	// FailingMS is the time since the first of the latest failed fetches, or since the node's start if
	// none has succeeded yet; else 0. Error says why the last one failed, without an address.
	FailingMS int64  `json:"failing_ms,omitempty"`
	Error     string `json:"error,omitempty"`
}

// ServiceStatus describes an outside service, and the calls of the script to it.
type ServiceStatus struct {
	Name         string `json:"name"`
	IsConfigured bool   `json:"configured"`       // on this node
	IsDeclared   bool   `json:"declared"`         // by the running script
	IsPaused     bool   `json:"paused,omitempty"` // after a restore or a recovery
	Pending      int    `json:"pending"`
	Held         int    `json:"held"`
	Forbidden    int    `json:"forbidden,omitempty"` // among Held

	// PausedFrom is set with IsPaused, to the history in which the state last sent calls, if any.
	PausedFrom HistoryID `json:"paused_from,omitzero"`

	// Machines is the list machines of the node's configuration; empty: all. For a machine that it
	// excludes, IsConfigured is false.
	Machines NameList `json:"machines,omitempty"`

	// Why the leader's last attempt failed, and how long attempts have been failing. On any node, a
	// pause by Retry-After counts as a failure while calls are pending.
	Error     string `json:"error,omitempty"`
	FailingMS int64  `json:"failing_ms,omitempty"`

	// Set only on the leader: the pending calls whose last attempt has failed, and the oldest call
	// that fails repeatedly.
	Failing int         `json:"failing,omitempty"`
	Oldest  FailingCall `json:"oldest_failing,omitzero"`
}

// FailingCall is a pending outside call that has had no final answer.
type FailingCall struct {
	ID       string `json:"id"`
	Attempts int    `json:"attempts"` // of the current leader
	Outcome  string `json:"outcome"`  // of the last attempt
	MS       int64  `json:"ms"`       // how long it has been failing
}

// CrashingFunction is a function of the script that keeps ending in an error or at a limit.
type CrashingFunction struct {
	Name    string `json:"name"`
	Kind    string `json:"kind"`  // command, timer, callback, logged_query or query
	Calls   uint64 `json:"calls"` // its newest calls
	Crashes uint64 `json:"crashes"`
	Until   int64  `json:"until_ns"` // the Unix time at which the crashes are too old to count
}

// ScriptCalls has the calls that a replica has run, by the script that ran them.
type ScriptCalls struct {
	Installed Index           `json:"installed_index"` // the entry of the running script
	Functions []FunctionCalls `json:"functions,omitempty"`
	// HasRejections says that CallCount.Rejections are counted. It is always set.
	HasRejections bool `json:"has_rejections,omitempty"`
}

// FunctionCalls counts the calls to a function that the running script has, or has dropped.
type FunctionCalls struct {
	Name    string    `json:"name"`
	Kind    string    `json:"kind"`             // as in CrashingFunction
	Now     CallCount `json:"now,omitzero"`     // in the running script
	Earlier CallCount `json:"earlier,omitzero"` // in the script that it has replaced
	// Periods is the number of the last six periods of 10 s that have a call of Now.
	Periods int `json:"periods,omitempty"`
}

// CallCount counts calls, and those that have ended in an error of the script or at a limit.
type CallCount struct {
	Calls   uint64 `json:"calls"`
	Crashes uint64 `json:"crashes,omitempty"`
	// Rejections are the calls that have failed for an unknown function, bad arguments or a violated
	// index, unless the script has raised that code by fail.
	Rejections uint64 `json:"rejections,omitempty"`
}

// TimerStatus describes the timers of a script that have failed.
type TimerStatus struct {
	Held int `json:"held,omitempty"`
	// Lost counts the timers that a script before version 8 of the language has lost, since this
	// replica has loaded it.
	Lost uint64 `json:"lost,omitempty"`

	// The command and the code of the failure of one of these timers.
	Command string `json:"command"`
	Code    string `json:"code"`

	// Refused counts the held runs of schedules that have ended by fail, and wait for an operator.
	Refused int `json:"refused,omitempty"`
	// GivenUp has the runs that failed beyond the limit of held runs, and Skipped the times that
	// have not run for other reasons. Each is nil if there are none.
	GivenUp *SkippedTimes `json:"given_up,omitempty"`
	Skipped *SkippedTimes `json:"skipped,omitempty"`

	// Stalled is a schedule that waits beyond its next time, because a restore has set the time of the
	// log back; empty: none. StalledUntil is the time of its timer, in Unix milliseconds.
	Stalled      string `json:"stalled,omitempty"`
	StalledUntil int64  `json:"stalled_until_ms,omitempty"`
}

// SkippedTimes describes times of schedules that will not run, until an operator drops the reports.
type SkippedTimes struct {
	Count      int64    `json:"count"`                 // at least so many
	Ranges     []string `json:"ranges"`                // the newest: schedule, times and cause
	MoreRanges int      `json:"more_ranges,omitempty"` // the number of older ones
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

// MaxTroubleBytes bounds each text of a Trouble.
const MaxTroubleBytes = 256

// Trouble is the error of sending messages to a node.
type Trouble struct {
	Node  NodeID
	Error string

	// Cause is a code for Error that does not change with its wording, such as closed_port;
	// transport/internal/trouble lists them. Empty: the transport has no codes.
	Cause      string
	Unresolved string // the host name, if the cause is unresolved_name
}

// Diagnoser is a Transport that reports the errors of its connections.
type Diagnoser interface {
	Transport
	// Troubles lists the nodes that could not be reached at the last attempt. It may be called from
	// several goroutines; the caller owns the slice.
	Troubles() []Trouble
}
