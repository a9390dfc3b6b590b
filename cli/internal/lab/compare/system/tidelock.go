package system

import (
	"context"
	_ "embed" // the machine
	"errors"
	"fmt"
	"log/slog"
	"math"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/garbage"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/api/native"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/tcp"
)

// Tidelock is this project, configured as in raft-node.
var Tidelock = System{
	Name: "tidelock", Machine: "Lua",
	Setup: "the defaults of a node; puts and reads of one key bypass the interpreter; " +
		"one connection, no sessions",
	Open: openTidelock,
	Serve: func(n Node, listen string) (Server, error) {
		return native.Serve(native.Config{Listen: listen, MaxInFlight: 4096}, n.(tidelock).Node)
	},
	Dial: func(addresses []string) (Target, error) {
		c, err := client.New(client.Config{Endpoints: addresses, NoSession: true})
		return tidelockClient{c}, err
	},
	Defaults: true,
}

//go:embed machine.lua
var machine []byte

type tidelock struct {
	*node.Node
	stop func()
}

// Close implements Node.
func (t tidelock) Close() error {
	defer t.stop()
	return t.Node.Close()
}

func openTidelock(c Config) (Node, error) {
	store, err := wal.Open(vfs.OS(), filepath.Join(c.Dir, "wal"), wal.Config{
		Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return nil, err
	}
	snapshots, err := snapfile.Open(vfs.OS(), filepath.Join(c.Dir, "snapshots"))
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	var members core.Membership
	for i, address := range c.Peers {
		members.Members = append(members.Members, core.Member{
			ID: core.NodeID(i + 1), Role: core.Voter, Addr: core.Addr(address),
		})
	}
	id := core.NodeID(c.ID)
	config := node.Config{
		Engine: tune(engine.Config{
			Node: id, Incarnation: node.Incarnation(time.Now()),
		}, c), Cluster: 1, Store: store, Snapshots: snapshots,
		Groups: []node.Group{{ID: core.DefaultGroup, Members: members}},
		Machine: func(core.GroupID) (core.StateMachine, error) {
			src := scripting.Source{Name: "machine.lua", Text: machine}
			return scripting.New(src, scripting.Config{Language: scripting.NewestLanguage})
		},
	}
	for shard := 1; shard < c.Shards; shard++ {
		config.Groups = append(config.Groups, node.Group{ID: groupOf(shard), Members: members})
	}
	config.Engine.Raft.Seed = uint64(id)
	n, err := node.New(config)
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	transport, err := tcp.Open(tcp.Config{
		Node: id, Cluster: 1, Listen: c.Peers[id-1],
	}, n)
	if err != nil {
		return nil, errors.Join(err, n.Close())
	}
	n.Start(transport)
	return tidelock{n, garbage.Tend(c.Beside + 1)}, nil
}

// betweenSnapshots is the number of entries between the first snapshots of two replicas.
const betweenSnapshots = 4000

// tune sets what the flags --tick, --heartbeat, --election and --snapshot-entries of raft-node set.
func tune(e engine.Config, c Config) engine.Config {
	if c.Election > 0 {
		e.Tick, e.Raft.ElectionTicks, e.Raft.HeartbeatTicks = c.Election.Nanoseconds()/15, 15, 5
	}
	if c.SnapshotEntries > 0 { // replicas take turns: the first is due after id/n of the distance
		at := c.SnapshotEntries + (c.ID-1)*betweenSnapshots
		e.SnapshotEntries, e.SnapshotBytes = at*len(c.Peers)/c.ID, math.MaxInt64
	}
	return e
}

// Leads implements Node.
func (t tidelock) Leads() bool {
	groups := t.Status().Groups
	return len(groups) > 0 && groups[0].Role == "leader"
}

func groupOf(shard int) core.GroupID { return core.DefaultGroup + core.GroupID(shard) }

// LeadsShard implements Sharded.
func (t tidelock) LeadsShard(shard int) bool {
	g, _ := t.GroupStatus(groupOf(shard))
	return g.Role == "leader"
}

// PutShard implements Sharded.
func (t tidelock) PutShard(shard int, key string, v []byte) Future {
	r := core.Request{Group: groupOf(shard), Kind: core.RequestCommand, Data: putCall(key, v)}
	return t.submit(r)
}

// newCall starts the encoding of a call of the Lua machine, with capacity for more bytes.
func newCall(name, key string, arguments, more int) []byte {
	const heads = 1 + 3*5 // maximum size of the heads of the array and of three strings
	return appendCall(make([]byte, 0, heads+len(name)+len(key)+more), name, key, arguments)
}

func appendCall(dst []byte, name, key string, arguments int) []byte {
	dst = value.AppendString(value.AppendArray(dst, 1+arguments), name)
	return value.AppendString(dst, key)
}

func putCall(key string, v []byte) []byte {
	return value.AppendString(newCall("put", key, 2, len(v)), v)
}

// appendQuery appends a call of get, or of total.
func appendQuery(dst []byte, query string) []byte {
	accounts, ok := totals(query)
	if !ok {
		return appendCall(dst, "get", query, 1)
	}
	dst = value.AppendString(value.AppendArray(dst, 2), "total")
	dst = value.AppendArray(dst, strings.Count(query, ","))
	for account := range strings.SplitSeq(accounts, ",") {
		dst = value.AppendString(dst, account)
	}
	return dst
}

// putsCall encodes a transfer, or a call of put_all with the pairs of a batch as a canonical table.
func putsCall(b Batch) ([]byte, error) {
	if from, to, ok := b.Transfers(); ok {
		call := value.AppendString(newCall("transfer", string(from), 3, len(to)), to)
		return value.AppendNumber(call, 1), nil
	}
	pairs := make([]value.Pair, 0, 64)
	for rest, ok := b, true; len(rest) > 0; {
		var p value.Pair
		if p.Key, p.Value, rest, ok = rest.Next(); !ok {
			return nil, errCommand
		}
		pairs = append(pairs, p)
	}
	const heads = 32 // of the call and of the table
	data := value.AppendString(value.AppendArray(make([]byte, 0, heads+len(b)), 2), "put_all")
	return value.AppendPairs(data, pairs), nil
}

// Put implements Target.
func (t tidelock) Put(key string, v []byte) Future {
	return t.submit(core.Request{Kind: core.RequestCommand, Data: putCall(key, v)})
}

// PutAll implements Target.
func (t tidelock) PutAll(b Batch) Future {
	data, err := putsCall(b)
	if err != nil {
		return failed{err}
	}
	return t.submit(core.Request{Kind: core.RequestCommand, Data: data})
}

// Holds implements Holder.
func (t tidelock) Holds(key string) bool {
	return t.submit(core.Request{
		Kind: core.RequestQuery, Level: core.Stale, Data: newCall("get", key, 1, 0),
	}).Wait() == nil
}

// Snapshot implements Snapshotter: it waits for the first automatic snapshot.
func (t tidelock) Snapshot() error {
	until := time.Now().Add(snapshotPatience)
	for ; t.Status().Groups[0].SnapshotIndex == 0; time.Sleep(time.Millisecond) {
		if time.Now().After(until) {
			return errors.New("tidelock: no snapshot came")
		}
	}
	return nil
}

// Get implements Target.
func (t tidelock) Get(key string) Future {
	a := askeds.Get().(*asked)
	a.query = appendQuery(a.query[:0], key)
	return a.submit(t, core.Request{Kind: core.RequestQuery, Level: core.Linearizable, Data: a.query})
}

// asked is a Future of a request, with the slice for its submission.
type asked struct {
	settled  chan error
	requests [1]core.Request
	query    []byte // reused; the data of a command stays in the log
}

var askeds = sync.Pool{New: func() any { return &asked{settled: make(chan error, 1)} }}

func (t tidelock) submit(r core.Request) Future { return askeds.Get().(*asked).submit(t, r) }

func (a *asked) submit(t tidelock, r core.Request) Future {
	r.Group, r.Caller = max(r.Group, core.DefaultGroup), a
	a.requests[0] = r
	t.Submit(a.requests[:])
	return a
}

// Replied implements core.Caller.
func (a *asked) Replied(_ uint64, r core.Reply) { a.settled <- outcome(r) }

func outcome(r core.Reply) error {
	switch {
	case r.Err != nil:
		return r.Err
	case r.Result.Failure != nil:
		return r.Result.Failure
	case len(r.Result.Value) <= 1: // nil is one byte
		return fmt.Errorf("%w: %x", ErrNotFound, r.Result.Value)
	}
	return nil
}

// Wait implements Future.
func (a *asked) Wait() error {
	err := <-a.settled
	a.requests[0] = core.Request{}
	askeds.Put(a)
	return err
}

// tidelockClient is a client of a server in another process.
type tidelockClient struct{ *client.Client }

// told is a Future of a request to another process, with the buffer of the request. Both are reused
// after the result.
type told struct {
	settled chan error
	data    []byte
	done    func(client.Reply, error)
}

var tolds = sync.Pool{New: func() any {
	t := &told{settled: make(chan error, 1)}
	t.done = func(reply client.Reply, err error) {
		t.settled <- outcome(core.Reply{Result: core.Result{Value: reply.Value}, Err: err})
	}
	return t
}}

// Wait implements Future.
func (t *told) Wait() error {
	err := <-t.settled
	tolds.Put(t)
	return err
}

// Put implements Target.
func (c tidelockClient) Put(key string, v []byte) Future {
	t := tolds.Get().(*told)
	t.data = value.AppendString(appendCall(t.data[:0], "put", key, 2), v)
	return c.ask(t, client.Request{Data: t.data})
}

// PutAll implements Target.
func (c tidelockClient) PutAll(b Batch) Future {
	data, err := putsCall(b)
	if err != nil {
		return failed{err}
	}
	return c.ask(tolds.Get().(*told), client.Request{Data: data})
}

// Get implements Target.
func (c tidelockClient) Get(key string) Future {
	t := tolds.Get().(*told)
	t.data = appendQuery(t.data[:0], key)
	return c.ask(t, client.Request{Kind: core.RequestQuery, Data: t.data})
}

func (c tidelockClient) ask(t *told, r client.Request) Future {
	c.Go(context.Background(), r, t.done)
	return t
}
