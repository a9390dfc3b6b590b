package server

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
)

// The streams of the key k.
const (
	eventsPath = "/v1/watch/put"
	keysPath   = "/v1/watch-keys/k"
	followPath = "/v1/queries/get?k=k&follow"
)

// moment is enough for a write to reach a stream.
const moment = 200 * time.Millisecond

func TestStreamHasAPositionFromItsFirstMessageOn(t *testing.T) {
	withFleet(t, 3, func(f *fleet) {
		f.serveGateway(1, 2, 3)
		for _, address := range []string{clientAddr(2), gatewayAddr} {
			for _, url := range []string{address + eventsPath, address + keysPath} {
				broken := f.tap(url, "")
				broken.want(0, "alive")
				broken.close()
				f.put("k", 1)
				f.tap(url, broken.id).want(moment, "1 alive")
				released := broken.id[:strings.LastIndexByte(broken.id, '.')]
				f.tap(url, released).want(moment, "1 alive")
			}
		}
	})
}

func TestStreamsEndWithoutALeader(t *testing.T) {
	withFleet(t, 3, func(f *fleet) {
		f.put("k", 1)
		f.serveGateway(3) // it has to find the others
		var atNode, atGateway []*tap
		const pinned = followPath + "&@target=3&@read=stale"
		for _, path := range []string{eventsPath, keysPath, followPath, pinned} {
			atNode = append(atNode, f.tap(clientAddr(3)+path, ""))
			atGateway = append(atGateway, f.tap(gatewayAddr+path, ""))
		}
		ended := f.streamByGRPC(3)
		subscriber := f.subscribe(3)
		for _, s := range append(atNode, atGateway...) {
			if got := s.take(0); len(got) != 1 {
				t.Errorf("got %v at the start, want one message", got)
			}
		}
		f.pass(api.AliveTime + time.Second)
		for _, s := range append(atNode, atGateway...) {
			s.want(0, "alive")
		}
		f.isolate(3)
		f.put("k", 2)
		f.pass(api.AliveTime + api.DefaultTimeout)
		for _, s := range append(atNode, atGateway[3]) {
			s.want(0, "end")
		}
		for _, s := range atGateway[:3] {
			s.want(0, "2 alive")
		}
		if t.Failed() {
			return // the other streams may never end
		}
		for range cap(ended) {
			if err := <-ended; status.Code(err) != codes.Unavailable {
				t.Errorf("gRPC: got %v, want UNAVAILABLE", err)
			}
		}
		if _, err := subscriber.ReadByte(); err != io.EOF {
			t.Errorf("Redis: got %v, want the end of the connection", err)
		}
		f.tap(clientAddr(2)+eventsPath, atNode[0].id).want(moment, "2 alive")
		if got := f.text(clientAddr(3) + eventsPath); !strings.HasPrefix(got, "503 ") {
			t.Errorf("a new stream: got %s", got)
		}
		got := f.text(clientAddr(3)+eventsPath, "Accept", "text/event-stream")
		if !strings.HasPrefix(got, "200 retry: ") || strings.Contains(got, "data:") {
			t.Errorf("a new stream of a browser: got %s, want one that ends without a message", got)
		}
	})
}

// streamByGRPC watches and follows at a node, and returns the errors by which the streams end.
func (f *fleet) streamByGRPC(id core.NodeID) chan error {
	conn := must(grpc.NewClient("passthrough:///"+clientAddr(id), grpc.WithContextDialer(f.dial),
		grpc.WithTransportCredentials(insecure.NewCredentials())))
	ctx, cancel := context.WithTimeout(f.t.Context(), time.Minute)
	f.t.Cleanup(func() { cancel(); _ = conn.Close() })
	m, ended := apipb.NewMachineClient(conn), make(chan error, 2)
	go drain(must(m.Watch(ctx, &apipb.WatchRequest{})), ended)
	go drain(must(m.Follow(ctx, &apipb.Request{
		Name: "get", Args: []*structpb.Value{structpb.NewStringValue("k")},
	})), ended)
	return ended
}

func drain[T any](stream grpc.ServerStreamingClient[T], ended chan<- error) {
	for {
		if _, err := stream.Recv(); err != nil {
			ended <- err
			return
		}
	}
}

// subscribe returns a connection of Redis that has subscribed to the topic put.
func (f *fleet) subscribe(id core.NodeID) *bufio.Reader {
	conn := must(f.dial(f.t.Context(), clientAddr(id)))
	f.t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	must(io.WriteString(conn, "*2\r\n$9\r\nsubscribe\r\n$3\r\nput\r\n"))
	r := bufio.NewReader(conn)
	for must(r.ReadString('\n')) != ":1\r\n" {
	}
	return r
}

// TestStreamsTellOfAnotherHistory replaces a cluster by a new one, whose log is shorter than the
// position of a client at first, and then longer.
func TestStreamsTellOfAnotherHistory(t *testing.T) {
	withFleet(t, 1, func(f *fleet) {
		for i := range 20 {
			f.put("k", i)
		}
		events, keys := f.tap(clientAddr(1)+eventsPath, ""), f.tap(clientAddr(1)+keysPath, "")
		answers := f.tap(clientAddr(1)+followPath, "")
		f.put("k", "doomed")
		events.want(moment, "alive doomed")
		keys.want(0, "alive doomed")
		answers.want(0, "19 doomed")
		f.stop(1)
		if err := os.RemoveAll(filepath.Join(f.dir, "1")); err != nil {
			t.Fatal(err)
		}
		f.start(1, nil)
		f.put("k", "new")
		released := events.id[:strings.LastIndexByte(events.id, '.')]
		f.tap(clientAddr(1)+eventsPath, released).want(moment, "lost alive")
		for range 2 {
			f.tap(clientAddr(1)+followPath, answers.id).want(moment, "new")
			for path, id := range map[string]string{eventsPath: events.id, keysPath: keys.id} {
				s := f.tap(clientAddr(1)+path, id)
				s.want(moment, "lost alive")
				f.put("k2", path)
				s.want(moment, path)
			}
			for i := range 40 {
				f.put("other", i)
			}
		}
	})
}

// TestOrderlyRestartsLoseNothingAtAGateway gives each node little more time than it needs to be
// ready before the next one stops.
func TestOrderlyRestartsLoseNothingAtAGateway(t *testing.T) {
	withFleet(t, 3, func(f *fleet) {
		f.serveGateway(1, 2, 3)
		events, keys := f.tap(gatewayAddr+eventsPath, ""), f.tap(gatewayAddr+keysPath, "")
		n := 0
		write := func(times int) {
			for range times {
				n++
				f.put("k", n)
				f.pass(7 * time.Millisecond)
			}
		}
		for _, id := range []core.NodeID{1, 2, 3, 3, 2, 1, 2, 3} {
			write(3)
			f.stop(id)
			write(3)
			f.start(id, nil)
			f.pass(2 * time.Second)
		}
		events.wantCount(n)
		keys.wantCount(n)
	})
}

// TestRestartedNodesKeepChangesForAGateway stops the only node that has run since a stream began,
// while the client of the stream is behind.
func TestRestartedNodesKeepChangesForAGateway(t *testing.T) {
	for last := core.NodeID(1); last <= 3; last++ {
		withFleet(t, 3, func(f *fleet) {
			f.serveGateway(1, 2, 3)
			s := f.tap(gatewayAddr+keysPath, "")
			for _, id := range []core.NodeID{last%3 + 1, (last+1)%3 + 1} {
				f.stop(id)
				f.start(id, nil)
				f.pass(2 * time.Second)
			}
			f.put("k", 1)
			s.wantCount(1)
			s.close()
			for i := range 5 {
				f.put("k", i+1)
			}
			f.stop(last)
			f.pass(2 * time.Second)
			f.tap(gatewayAddr+keysPath, s.id).wantCount(5)
		})
	}
}

// TestGatewayFindsTheNodeThatHasTheChanges resumes a stream when one node only has its changes.
func TestGatewayFindsTheNodeThatHasTheChanges(t *testing.T) {
	for has := range core.NodeID(3) {
		withFleet(t, 3, func(f *fleet) {
			s := f.tap(clientAddr(has+1)+keysPath, "")
			f.put("k", 0)
			s.want(moment, "alive 0")
			for i := range 5 {
				f.put("k", i+1)
			}
			f.pass(time.Second) // all nodes have applied them
			f.serveGateway(1, 2, 3)
			f.tap(gatewayAddr+keysPath, s.id).wantCount(5)
			f.stop(has + 1)
			f.pass(2 * time.Second)
			f.tap(gatewayAddr+keysPath, s.id).want(3*time.Second, "lost alive")
		})
	}
}

// enableAccess turns access control on, and makes requests those of a user who may read.
func (f *fleet) enableAccess(quota access.Quota) {
	n := guardedNode{Node: f.first(), t: f.t, tokens: map[string]string{}}
	n.add("root", access.Grant{Role: access.Admin})
	n.add("ann", access.Grant{Role: access.Read})
	n.change(access.Change{Op: access.SetQuota, User: "ann", Quota: quota})
	n.change(access.Change{Op: access.Enable})
	f.token = n.tokens["ann"]
}

func TestSharedQueryIsChargedToNoConnection(t *testing.T) {
	withFleet(t, 1, func(f *fleet) {
		f.enableAccess(access.Quota{Connections: 2})
		f.put("k", "old")
		first, second := f.tap(clientAddr(1)+followPath, ""), f.tap(clientAddr(1)+followPath, "")
		first.close()
		f.pass(time.Second)
		third := f.tap(clientAddr(1)+followPath, "")
		f.put("k", "new")
		second.want(moment, "old new")
		third.want(api.AliveTime, "old new alive")
		if got := f.text(clientAddr(1) + "/v1/queries/get?k=k"); !strings.Contains(got, "quota") {
			t.Errorf("a third connection: got %s, want a refusal", got)
		}
	})
}

func TestGatewayFollowsTheMembers(t *testing.T) {
	for _, isGuarded := range []bool{false, true} {
		withFleet(t, 3, func(f *fleet) {
			if isGuarded {
				f.enableAccess(access.Quota{})
			}
			g := f.serveGateway(1, 2, 3)
			events, keys := f.tap(gatewayAddr+eventsPath, ""), f.tap(gatewayAddr+keysPath, "")
			for old := core.NodeID(1); old <= 6; old++ {
				f.change(core.ChangeStep{
					Op: core.ChangeAdd, Node: old + 3, Addr: core.Addr(peerAddr(old + 3)),
				})
				f.start(old+3, func(c *Config) {
					c.Join, c.Peers = true, []Peer{{ID: old, Addr: peerAddr(old)}}
				})
				f.pass(3 * time.Second)
				f.change(core.ChangeStep{Op: core.ChangeRemove, Node: old})
				f.stop(old)
				f.pass(2 * time.Second)
				f.put("k", int(old))
			}
			events.wantCount(6)
			keys.wantCount(6)
			if _, isReady := api.Checks(g.Status(), false); !isReady {
				t.Error("the gateway is not ready")
			}
			if isGuarded {
				return // a survey needs a certificate
			}
			got := f.text(gatewayAddr + "/v1/cluster/nodes")
			for id := core.NodeID(4); id <= 9; id++ {
				if strings.Contains(got, clientAddr(id)) != (id > 6) {
					t.Errorf("node %d: got %s", id, got)
				}
			}
		})
	}
}

func TestMembershipHasTheAddressesForClients(t *testing.T) {
	withFleet(t, 3, func(f *fleet) {
		want := func(addresses ...string) {
			t.Helper()
			for id, n := range f.nodes {
				var got []string
				for _, m := range n.Status().Groups[0].Members {
					got = append(got, m.API)
				}
				if fmt.Sprint(got) != fmt.Sprint(addresses) {
					t.Errorf("node %d: got %v, want %v", id, got, addresses)
				}
			}
		}
		want(clientAddr(1), clientAddr(2), clientAddr(3))
		moved := net.JoinHostPort("127.0.0.1", "6001")
		f.stop(3)
		f.start(3, func(c *Config) { c.APIListen = moved })
		f.pass(3 * time.Second)
		want(clientAddr(1), clientAddr(2), moved)
		last := f.first().Status().Groups[0].LastIndex
		if f.pass(time.Minute); f.first().Status().Groups[0].LastIndex != last {
			t.Error("the log grows while nothing changes")
		}
	})
}
