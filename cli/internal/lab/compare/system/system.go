// Package system has the compared systems, each set up as an expert would: three replicas, a
// key-value machine, and every acknowledged write synced by a majority.
//
// The libraries use a machine in Go (KV) and, for clients in another process, the server of package
// front. Tidelock uses its Lua machine, and its own server and client.
package system

import (
	"errors"
	"sync"
	"time"
)

// Future is the outcome of a request. Wait may be called once.
type Future interface{ Wait() error }

// Read is a Future of a read. Value waits and returns the value, which must not be changed.
type Read interface {
	Future
	Value() ([]byte, error)
}

// Target accepts requests from any number of goroutines.
type Target interface {
	Put(key string, value []byte) Future
	PutAll(b Batch) Future // in one command
	Get(key string) Future // linearizable
	Close() error
}

// Node is one of three replicas, in this process.
type Node interface {
	Target
	Leads() bool
}

// Holder is a Node that can be restarted after a kill. Holds reports whether its own state has a
// key.
type Holder interface{ Holds(key string) bool }

// Snapshotter takes a snapshot, and returns when it is stored and the log may be truncated.
type Snapshotter interface{ Snapshot() error }

// Sharded is a Node with Config.Shards groups, which are numbered from zero.
type Sharded interface {
	Node
	LeadsShard(shard int) bool
	PutShard(shard int, key string, value []byte) Future
}

// Config is the configuration of a replica.
type Config struct {
	ID    int      // 1 to 3
	Peers []string // addresses of all replicas; that of id is Peers[id-1]
	Dir   string   // empty, or with the data of the same replica

	// Beside is the number of other replicas in this process.
	Beside int

	// Shards is the number of groups of a Sharded system; zero: one.
	Shards int

	// Election is the minimum election timeout, three times the heartbeat interval if that is
	// configurable; zero: the default of the system, or 500 ms if it has none.
	Election time.Duration
	// SnapshotEntries is the number of entries between snapshots, for systems without a call for it;
	// zero: the default of the system.
	SnapshotEntries int

	// Certs is a directory of `tidelock certs`. With it, etcd has TLS on all ports, requires client
	// certificates, and its Node only serves other processes. The other systems ignore it.
	Certs string
}

// System is a compared system.
type System struct {
	Name    string
	Machine string // language of the state machine
	Setup   string // description of the configuration
	Open    func(Config) (Node, error)
	// Serve and Dial connect clients in other processes; nil: by package front.
	Serve func(n Node, listen string) (Server, error)
	Dial  func(addresses []string) (Target, error)
	// Probe returns a function that attempts one write at any of the addresses, for the time without
	// a leader; nil: dial and write.
	Probe func(addresses []string) (func() error, error)
	// Forgets means that the system takes no snapshots and cannot be restarted with its data.
	Forgets bool
	// NoLogic means that the system has no commands and queries with logic.
	NoLogic bool
	// Defaults means that the system has default times for elections.
	Defaults bool
	// OwnCluster starts processes of another program, instead of the fields above, and returns their
	// ids.
	OwnCluster func(dir string) (Target, []int, error)
}

// Server serves clients in other processes.
type Server interface {
	Addr() string
	Close() error
}

// All are the systems, in the order of the tables.
var All = []System{Tidelock, EtcdRaft, Dragonboat, Hashicorp, Etcd, Redis}

// Find returns the system of a name.
func Find(name string) (System, bool) {
	for _, s := range All {
		if s.Name == name {
			return s, true
		}
	}
	return System{}, false
}

const (
	// defaultElection is for systems without a default.
	defaultElection = 500 * time.Millisecond
	// snapshotPatience is the timeout of a snapshot.
	snapshotPatience = 60 * time.Second
)

// Errors of commands.
var (
	ErrNotFound = errors.New("system: no such key")
	errCommand  = errors.New("system: not a command")
	errFunds    = errors.New("system: the balance is too low")
	errDropped  = errors.New("system: dropped: the leader has changed")
)

// slot is a Future that is settled by another goroutine. Slots are reused.
type slot struct {
	settled chan error
	read    *KV // look up key when settled; nil: nothing to read
	key     string
	id      uint64
	data    []byte
}

var slots = sync.Pool{New: func() any { return &slot{settled: make(chan error, 1)} }}

func newSlot() *slot { return slots.Get().(*slot) }

// Wait implements Future.
func (s *slot) Wait() error {
	_, err := s.Value()
	return err
}

// Value implements Read.
func (s *slot) Value() (v []byte, err error) {
	err = <-s.settled
	if err == nil && s.read != nil {
		v, err = s.read.Get(s.key)
	}
	s.read, s.key, s.data = nil, "", nil
	slots.Put(s)
	return v, err
}

// failed is a Future with an error.
type failed struct{ error }

// Wait implements Future.
func (f failed) Wait() error { return f.error }

// Lazy is a Future of a blocking call. The call runs on the goroutine that calls Wait, or on a new
// one after Start.
type Lazy func() error

// Wait implements Future.
func (l Lazy) Wait() error { return l() }

// Start makes the call on a new goroutine.
func (l Lazy) Start() Future {
	s := newSlot()
	go func() { s.settled <- l() }() // ends with the call
	return s
}
