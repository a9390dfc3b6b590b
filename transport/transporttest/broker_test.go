package transporttest_test

import (
	"context"
	"encoding/gob"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/transporttest"
)

// letter is what a broker forwards. One without a message is an acknowledgement.
type letter struct {
	From, To core.Addr
	Messages []core.Message
}

// startBroker forwards each letter to the connection whose letters came from that address last.
func startBroker(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	var subscribers sync.Map
	serve := func(conn net.Conn) {
		defer conn.Close()
		for in, out := gob.NewDecoder(conn), gob.NewEncoder(conn); ; {
			var l letter
			if in.Decode(&l) != nil {
				return
			}
			subscribers.Store(l.From, out)
			if to, ok := subscribers.Load(l.To); ok {
				_ = to.(*gob.Encoder).Encode(l) // letters may be lost
			}
		}
	}
	go func() { // ends with the listener, and each serve with its client
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go serve(conn)
		}
	}()
	return l.Addr().String()
}

type postOptions struct {
	// The shorter of the first two limits the wait for an acknowledgement.
	HandshakeTimeout, WriteTimeout, IdleTimeout time.Duration `default:"1h"`

	Broker string
	Direct string // if not empty, it is dialled in place of Broker
	// Defect is "deaf" to report no loss, "trusting" to report only that of the broker, and "patient"
	// to wait for the broker in Close.
	Defect string
}

// post is as much of a transport through a broker as the checks of outages need.
type post struct {
	plugins.Env
	postOptions
	conn   net.Conn
	queue  chan letter
	closed context.Context
	cancel context.CancelFunc
	waits  sync.Map // by address, since when an acknowledgement is due
}

func init() {
	plugins.RegisterTransport("post", func(e plugins.Env, o postOptions) (core.Transport, error) {
		addr := o.Direct
		if addr == "" {
			addr = strings.TrimPrefix(o.Broker, "post://")
		}
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return nil, err
		}
		p := &post{Env: e, postOptions: o, conn: conn, queue: make(chan letter, 16)}
		p.closed, p.cancel = context.WithCancel(context.Background())
		p.queue <- letter{From: e.Listen}
		go p.write() // both are ended by Close
		go p.read()
		return p, nil
	})
}

func (p *post) write() {
	for out := gob.NewEncoder(p.conn); p.closed.Err() == nil; {
		select {
		case l := <-p.queue:
			_ = out.Encode(l) // no acknowledgement follows
		case <-p.closed.Done():
		}
	}
}

func (p *post) read() {
	for in := gob.NewDecoder(p.conn); ; {
		var l letter
		if in.Decode(&l) != nil {
			return
		}
		if l.Messages != nil {
			p.Inbox.Deliver(l.Messages)
			p.enqueue(letter{From: p.Listen, To: l.From})
		} else {
			p.waits.Delete(l.From)
		}
	}
}

func (p *post) enqueue(l letter) {
	select {
	case p.queue <- l:
	default:
	}
}

func (p *post) Send(to core.Addr, msgs []core.Message) {
	acknowledger := to
	if p.Defect == "trusting" {
		acknowledger = p.Listen // a letter to itself shows that the broker answers
		p.enqueue(letter{From: p.Listen, To: p.Listen})
	}
	since, _ := p.waits.LoadOrStore(acknowledger, time.Now())
	if time.Since(since.(time.Time)) > min(p.WriteTimeout, p.HandshakeTimeout) && p.Defect != "deaf" {
		p.Inbox.Unreachable(to)
	}
	p.enqueue(letter{From: p.Listen, To: to, Messages: append([]core.Message(nil), msgs...)})
}

func (p *post) Close() error {
	if p.Defect == "patient" {
		_ = p.conn.(*net.TCPConn).CloseWrite() // the broker closes its side in turn
		_, _ = io.Copy(io.Discard, p.conn)
	}
	p.cancel()
	return p.conn.Close()
}

func TestChecksCutOffTheBroker(t *testing.T) {
	var running sync.WaitGroup // the checks mostly wait
	defer running.Wait()
	for _, c := range []struct{ check, scheme, defect, want string }{
		{"SilentPeer", "", "", ""},
		{"SilentNetwork", "post://", "", ""},
		{"CloseInterrupts", "", "", ""},
		{"Unreachable", "", "", ""}, // passes only if the check shortens the timeouts
		{"SilentPeer", "", "deaf", "is connected to the broker and never answers"},
		{"SilentNetwork", "", "deaf", "Unreachable reports a silent broker"},
		{"SilentNetwork", "", "trusting", "a peer that is cut off from the broker"},
		{"Reconnect", "", "", "to the broker was closed"}, // post never connects again
		{"CloseInterrupts", "", "patient", "Close of a node whose broker is silent still runs"},
	} {
		suite := transporttest.Plugin("post",
			map[string]string{"broker": c.scheme + startBroker(t), "defect": c.defect})
		if c.want != "" {
			suite.Patience = 6 * time.Second
		}
		running.Go(func() {
			err := suite.Verify(checkNamed(c.check))
			if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s with defect %q: got %v, want %q", c.check, c.defect, err, c.want)
			}
		})
	}
}

func TestBrokerThatCannotBeCutOffIsNotChecked(t *testing.T) {
	broker := startBroker(t)
	for value, want := range map[string]string{
		"":     "has no option broker with a HOST:PORT",
		broker: "does not connect to its option broker",
	} {
		suite := transporttest.Plugin("post", map[string]string{"broker": value, "direct": broker})
		err := suite.Verify(checkNamed("CloseInterrupts"))
		if !errors.Is(err, transporttest.ErrNotApplicable) || !strings.Contains(err.Error(), want) {
			t.Errorf("broker %q: got %v, want %q", value, err, want)
		}
	}
}
