package redisapi

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"net"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
)

// node is a server over one machine, in virtual time. It is its own listener and service.
type node struct {
	*apitest.Node
	t       *testing.T
	server  *Server
	machine *session.Machine
	links   chan net.Conn
	entries atomic.Int64 // commands that were submitted
	lose    atomic.Int64 // so many of the next ones are applied, but their outcome is unknown
	late    atomic.Int64 // the next one is applied, and answered after so many milliseconds
	slow    atomic.Int64 // the next query runs for so many milliseconds, unless it is abandoned
	lag     atomic.Int64 // the next page of a feed is answered after so many milliseconds
	ended   atomic.Int64 // slow queries that were abandoned

	noRoom    atomic.Bool                         // the leader refuses all commands
	onCommand atomic.Pointer[func(*core.Request)] // sees the requests of sessions first
	refusal   atomic.Pointer[core.Failure]        // the answer to queries for counts of subscribers
}

// withRedis runs a test against the machine redis.
func withRedis(t *testing.T, test func(n *node)) {
	with(t, scripting.NewestRedis(), scripting.NewestLanguage, test)
}

func with(t *testing.T, src scripting.Source, language uint32, test func(n *node)) {
	withConfig(t, Config{}, src, language, test)
}

func withConfig(t *testing.T, c Config, src scripting.Source, language uint32, test func(n *node)) {
	synctest.Test(t, func(t *testing.T) {
		m, err := scripting.New(src, scripting.Config{Language: language, Seed: scripting.Seed{1}})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		n := &node{t: t, server: New(c, Node{}), machine: session.Wrap(m)}
		n.links = make(chan net.Conn)
		n.Node = apitest.NewNode(clocked{n.machine})
		go n.fireTimers(m)
		served := make(chan error)
		go func() { served <- n.server.Serve(n, n) }()
		test(n)
		if err := errors.Join(n.server.Drain(t.Context()), <-served); err != nil {
			t.Error(err)
		}
		h := n.server.hub
		if left := len(h.feeds) + len(h.waiters) + len(h.subscribers[byName]) +
			len(h.subscribers[byShard]) + len(n.server.monitors.conns); left != 0 ||
			n.server.budget.Used() != 0 {
			t.Errorf("%d items and %d bytes are left", left, n.server.budget.Used())
		}
	})
}

// clocked gives entries the time.
type clocked struct{ *session.Machine }

func (c clocked) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	for i := range entries {
		entries[i].Time = time.Now().UnixNano()
	}
	return c.Machine.Apply(dst, entries)
}

// fireTimers does the work of a timekeeper until the server has stopped.
func (n *node) fireTimers(m *scripting.Machine) {
	for ticker := time.Tick(50 * time.Millisecond); ; {
		select {
		case <-ticker:
		case <-n.server.ctx.Done():
			return
		}
		if at, ok := m.NextTimer(); ok && at <= time.Now().UnixMilli() {
			n.Node.Submit([]core.Request{{
				Kind: core.RequestCommand, Data: scripting.Fire(), Caller: unheard{},
			}})
		}
	}
}

// firstRedis returns version 1 of the machine redis, as release 0.2 has it.
func firstRedis(t *testing.T) scripting.Source {
	return packedRedis(t, "../../../scripting/testdata/redis1.lua.gz")
}

// secondRedis returns version 2, as release 0.3 has it.
func secondRedis(t *testing.T) scripting.Source { return packedRedis(t, "testdata/redis2.lua.gz") }

// fifthRedis is the last version that can be rolled back to the earlier ones.
func fifthRedis() scripting.Source { return scripting.BuiltInFor(scripting.NewestRedis(), 12) }

func packedRedis(t *testing.T, path string) scripting.Source {
	packed, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(r)
	if err != nil {
		t.Fatal(err)
	}
	return scripting.Source{Name: "redis.lua", Text: text}
}

// withSecondRedis runs a test against the version of the machine whose clients wait at their node.
func withSecondRedis(t *testing.T, test func(n *node)) {
	with(t, secondRedis(t), 12, test) // the last language that runs it
}

// push replaces the script.
func (n *node) push(src scripting.Source) {
	n.replace(func(from [32]byte) ([]byte, error) { return scripting.EncodePush(src, from) })
}

// replace carries out the command that encode returns for the hash of the running script.
func (n *node) replace(encode func(from [32]byte) ([]byte, error)) {
	running, _ := n.machine.Inner().(*scripting.Machine).Running()
	data, err := encode(running.Hash)
	if err == nil {
		_, err = api.Do(n.t.Context(), n.Node, core.Request{Kind: core.RequestCommand, Data: data})
	}
	if err != nil {
		n.t.Error(err)
	}
}

func (n *node) Addr() net.Addr { return nil }
func (n *node) Close() error   { close(n.links); return nil }

func (n *node) Accept() (net.Conn, error) {
	if link, ok := <-n.links; ok {
		return link, nil
	}
	return nil, net.ErrClosed
}

var countQuery = regexp.MustCompile("@receivers|@subscribe")

func (n *node) Submit(requests []core.Request) {
	for _, r := range requests {
		if f := n.refusal.Load(); f != nil && countQuery.Match(r.Data) {
			r.Caller.Replied(r.Token, core.Reply{Result: core.Result{Failure: f}})
			continue
		}
		if r.Kind.IsCommand() && n.noRoom.Load() {
			r.Caller.Replied(r.Token, core.Reply{Result: core.Result{Failure: diskFull}})
			continue
		}
		if r.Kind == core.RequestQuery && n.slow.Load() > 0 {
			go n.runSlowly(r, n.slow.Swap(0))
			continue
		}
		if bytes.HasPrefix(r.Data, []byte("\x95\xa7"+reserved.Events)) && n.lag.Load() > 0 {
			r.Caller = delayed{r.Caller, time.Duration(n.lag.Swap(0)) * time.Millisecond}
		}
		if r.Kind == core.RequestSession {
			if f := n.onCommand.Load(); f != nil {
				(*f)(&r)
			}
			_, command, _ := session.Decode(r.Data)
			if f := n.machine.Inner().(*scripting.Machine).Admit(command); f != nil {
				r.Caller.Replied(r.Token, core.Reply{Result: core.Result{Failure: f}})
				continue
			}
			r.Kind = core.RequestKeyed // which apitest applies as an entry of a session
			n.entries.Add(1)
			if n.lose.Add(-1) >= 0 {
				r.Caller.Replied(r.Token, core.Reply{Err: core.ErrUnknownOutcome})
				r.Caller = make(answer, 1)
			}
			if ms := n.late.Swap(0); ms > 0 {
				r.Caller = delayed{r.Caller, time.Duration(ms) * time.Millisecond}
			}
		}
		n.Node.Submit([]core.Request{r})
	}
}

// delayed passes a reply on after some time.
type delayed struct {
	core.Caller
	by time.Duration
}

func (d delayed) Replied(token uint64, r core.Reply) {
	time.AfterFunc(d.by, func() { d.Caller.Replied(token, r) })
}

// peer is a client.
type peer struct {
	net.Conn
	t *testing.T
}

func (n *node) dial() peer {
	ours, theirs := net.Pipe()
	n.links <- theirs
	return peer{ours, n.t}
}

// say sends commands, separated by semicolons, and compares the replies.
func (p peer) say(commands, want string) {
	p.t.Helper()
	_, _ = io.WriteString(p, strings.ReplaceAll(commands, "; ", "\r\n")+"\r\n")
	p.hear(time.Second/2, want)
}

// hear compares what arrives within some time. In want, spaces stand for the ends of lines, … for
// any text, and EOF for the end of the connection.
func (p peer) hear(within time.Duration, want string) {
	p.t.Helper()
	_ = p.SetReadDeadline(time.Now().Add(within))
	data, err := io.ReadAll(p)
	if err == nil {
		data = append(data, "EOF"...)
	}
	got := strings.TrimSpace(strings.ReplaceAll(string(data), "\r\n", " "))
	pattern := "(?s)^" + strings.ReplaceAll(regexp.QuoteMeta(want), "…", ".*") + "$"
	if !regexp.MustCompile(pattern).MatchString(got) {
		p.t.Errorf("got  %.400q\nwant %.400q", got, want)
	}
}

// array encodes a command that is too long for a line.
func array(args ...string) string {
	var w writer
	w.array(len(args))
	w.text(args...)
	return string(w.buf)
}

// answer receives the reply to one request.
type answer chan core.Reply

func (a answer) Replied(_ uint64, r core.Reply) { a <- r }
