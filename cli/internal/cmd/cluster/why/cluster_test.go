package why

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/e2e"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// faults are the faults of a node. The zero value has none.
type faults struct {
	full  atomic.Bool
	delay atomic.Int64                             // of each write, in nanoseconds
	drops atomic.Pointer[func(*core.Message) bool] // reports whether to drop a message
	skew  atomic.Uint64                            // of its state
}

// faultRegistry maps a data directory to the faults of its node.
var faultRegistry sync.Map

func faultsOf(e plugins.Env) *faults {
	found, _ := faultRegistry.LoadOrStore(filepath.Dir(e.Dir), new(faults))
	return found.(*faults)
}

func init() {
	plugins.RegisterStore("faulty", func(e plugins.Env, _ struct{}) (core.Store, error) {
		store, err := plugins.OpenStore("wal", e, nil)
		return &faultyStore{store, faultsOf(e)}, err
	})
	plugins.RegisterTransport("faulty", func(e plugins.Env, _ struct{}) (core.Transport, error) {
		transport, err := plugins.OpenTransport("tcp", e, nil)
		if err != nil {
			return nil, err
		}
		return &faultyTransport{transport.(core.Diagnoser), faultsOf(e)}, nil
	})
	plugins.RegisterMachine("faulty", func(e plugins.Env, _ struct{}) (core.StateMachine, error) {
		return &counter{faults: faultsOf(e)}, nil
	})
}

type faultyStore struct {
	core.Store
	faults *faults
}

func (s *faultyStore) Write(batch []core.Update) error {
	if s.faults.full.Load() {
		return core.ErrFull
	}
	if delay := s.faults.delay.Load(); delay > 0 {
		<-time.After(time.Duration(delay))
	}
	return s.Store.Write(batch)
}

type faultyTransport struct {
	core.Diagnoser
	faults *faults
}

func (f *faultyTransport) Send(to core.Addr, messages []core.Message) {
	if drops := f.faults.drops.Load(); drops != nil {
		messages = slices.DeleteFunc(slices.Clone(messages), func(m core.Message) bool {
			return (*drops)(&m)
		})
	}
	if len(messages) > 0 {
		f.Diagnoser.Send(to, messages)
	}
}

// counter is a machine that counts commands. A fault can change its digest.
type counter struct {
	n      uint64
	faults *faults
}

func (c *counter) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	c.n += uint64(len(entries))
	return append(dst, make([]core.Result, len(entries))...), nil
}

func (c *counter) Query([]byte) core.Result { return core.Result{} }
func (c *counter) Digest() uint64           { return c.n + 1 + c.faults.skew.Load() }
func (c *counter) Close() error             { return nil }

func (c *counter) Snapshot() (core.Snapshot, error) { return frozen(c.n), nil }

func (c *counter) Restore(r io.Reader) error { return binary.Read(r, binary.LittleEndian, &c.n) }

type frozen uint64

func (f frozen) Release() {}
func (f frozen) WriteTo(w io.Writer) (int64, error) {
	return 8, binary.Write(w, binary.LittleEndian, uint64(f))
}

// cluster has three nodes in this process.
type cluster struct {
	t     *testing.T
	nodes []*testNode // node N at N-1
}

type testNode struct {
	config server.Config
	faults *faults
	stop   context.CancelFunc
	ended  chan error
}

// startCluster starts three nodes. change may modify their configurations. Without a change, it
// waits until all three votes count: a fault before that can leave the group without a majority.
func startCluster(t *testing.T, change func(*server.Config)) *cluster {
	s := newCluster(t, change)
	for _, a := range s.nodes {
		a.start(t)
	}
	if change == nil {
		s.leader()
		e2e.Eventually(t, "three voters that count", func() bool {
			r, _ := s.why()
			return r.Headline == "3 voters, tolerates 1 failure"
		})
	}
	return s
}

// newCluster is startCluster without starting the nodes.
func newCluster(t *testing.T, change func(*server.Config)) *cluster {
	s := &cluster{t: t}
	places, err := testcluster.Ports(t.TempDir(), 3)
	if err != nil {
		t.Fatal(err)
	}
	faulty := server.Plugin{Name: "faulty"}
	for _, p := range places {
		c := server.Config{
			ID: p.ID, Dir: p.Dir, Listen: p.Listen, APIListen: p.API, Store: faulty, Machine: faulty,
			Transports: []server.Plugin{faulty}, Seed: uint64(p.ID), Version: "1",
		}
		for _, other := range places {
			if other.ID != p.ID {
				c.Peers = append(c.Peers, server.Peer{ID: other.ID, Addr: other.Addr, API: other.API})
			}
		}
		if change != nil {
			change(&c)
		}
		a := &testNode{config: c, faults: faultsOf(plugins.Env{Dir: filepath.Join(c.Dir, c.Store.Name)})}
		s.nodes = append(s.nodes, a)
	}
	return s
}

func (a *testNode) start(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	a.stop, a.ended = cancel, ended
	go func() { ended <- server.Run(ctx, a.config) }() // ended by cancel
	t.Cleanup(func() {
		a.faults.delay.Store(0)
		cancel()
		select {
		case err := <-ended:
			if err != nil {
				t.Log(err)
			}
		case <-time.After(e2e.Patience):
			t.Error("a node does not stop")
		}
	})
}

// stopNode stops a node and waits for its end.
func (s *cluster) stopNode(id core.NodeID) *testNode {
	a := s.nodes[id-1]
	a.stop()
	if err := <-a.ended; err != nil {
		s.t.Error(err)
	}
	a.ended <- nil // for the cleanup
	return a
}

func (s *cluster) endpoints() string {
	var list []string
	for _, a := range s.nodes {
		list = append(list, fmt.Sprintf("%d=%s", a.config.ID, a.config.APIListen))
	}
	return strings.Join(list, ",")
}

// why runs the command.
func (s *cluster) why(words ...string) (diagnose.Report, exit.Code) {
	s.t.Helper()
	line := append([]string{"why", "--output", "json", "--timeout", "2s"}, words...)
	out, code := s.run(New, line...)
	var r diagnose.Report
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		s.t.Fatalf("%v: %s", err, out)
	}
	return r, code
}

// run runs a command on the nodes.
func (s *cluster) run(command func(connect.Env) *cli.Command, words ...string) (string, exit.Code) {
	var out strings.Builder
	env := connect.Env{Streams: program.Streams{Out: &out, Err: &out}, Connect: connect.Dial}
	root := &cli.Command{Name: "prog", Subcommands: []*cli.Command{command(env)}}
	line := append([]string{"prog", words[0], "--endpoints", s.endpoints()}, words[1:]...)
	code := program.Run(s.t.Context(), env.Streams, root, line)
	return out.String(), code
}

// found waits for a finding with a cause and these nodes, whose next steps contain a text.
func (s *cluster) found(cause, next string, about ...core.NodeID) diagnose.Finding {
	s.t.Helper()
	var last diagnose.Report
	var hit diagnose.Finding
	defer func() {
		if s.t.Failed() {
			s.t.Logf("wanted %s of %v with %q; last seen: %+v", cause, about, next, last)
		}
	}()
	e2e.Eventually(s.t, cause, func() bool {
		var code exit.Code
		last, code = s.why()
		for _, f := range last.Findings {
			if f.Cause == cause && slices.Equal(f.Nodes, about) &&
				strings.Contains(strings.Join(f.Next, "\n"), next) && len(f.Evidence) > 0 {
				hit = f
				return (f.Severity == diagnose.Error) == (code == exit.Unhealthy) || !last.Healthy
			}
		}
		return false
	})
	return hit
}

// leader waits until a node leads, and returns it.
func (s *cluster) leader() (leader core.NodeID) {
	s.t.Helper()
	e2e.Eventually(s.t, "a leader", func() bool {
		for _, a := range s.nodes {
			status, err := s.dial().Status(s.t.Context(), a.config.APIListen)
			if err == nil && len(status.Groups) > 0 && status.Groups[0].Role == "leader" {
				leader = status.Node
				return true
			}
		}
		return false
	})
	return leader
}

func (s *cluster) dial() *client.Client {
	s.t.Helper()
	config := client.Config{Timeout: e2e.Patience}
	for _, a := range s.nodes {
		config.Endpoints = append(config.Endpoints, a.config.APIListen)
	}
	c, err := client.New(config)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = c.Close() })
	return c
}

// write makes n writes, many concurrently.
func (s *cluster) write(n int) {
	s.t.Helper()
	c := s.dial()
	var group sync.WaitGroup
	tokens := make(chan struct{}, n)
	for range n {
		tokens <- struct{}{}
	}
	close(tokens)
	for range min(n, 64) {
		group.Go(func() { // ends with the tokens
			for range tokens {
				if _, err := c.Do(s.t.Context(), client.Request{Data: []byte{1}}); err != nil {
					s.t.Error(err)
					return
				}
			}
		})
	}
	group.Wait()
}

// drop makes a node drop messages that it sends.
func (s *cluster) drop(id core.NodeID, drops func(*core.Message) bool) {
	s.nodes[id-1].faults.drops.Store(&drops)
}

// ahead is a clock whose time of day is wrong.
type ahead struct {
	core.Clock
	by time.Duration
}

func (a ahead) Wall() int64 { return a.Clock.Wall() + int64(a.by) }

func wrongClock(by time.Duration) core.Clock { return ahead{node.NewClock(), by} }
