package whole

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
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
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		f.StartGateway(1, 2, 3)
		for _, address := range []string{f.api(2), GatewayAddr} {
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
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		f.put("k", 1)
		f.StartGateway(3) // it has to find the others
		var atNode, atGateway []*tap
		const pinned = followPath + "&@target=3&@read=stale"
		for _, path := range []string{eventsPath, keysPath, followPath, pinned} {
			atNode = append(atNode, f.tap(f.api(3)+path, ""))
			atGateway = append(atGateway, f.tap(GatewayAddr+path, ""))
		}
		ended := f.streamByGRPC(3)
		subscriber := f.subscribe(3)
		for _, s := range append(atNode, atGateway...) {
			if got := s.take(0); len(got) != 1 {
				t.Errorf("got %v at the start, want one message", got)
			}
		}
		f.Pass(api.AliveTime + time.Second)
		for _, s := range append(atNode, atGateway...) {
			s.want(0, "alive")
		}
		f.isolate(3)
		f.put("k", 2)
		f.Pass(api.AliveTime + api.DefaultTimeout)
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
		f.tap(f.api(2)+eventsPath, atNode[0].id).want(moment, "2 alive")
		if got := f.text(f.api(3) + eventsPath); !strings.HasPrefix(got, "503 ") {
			t.Errorf("a new stream: got %s", got)
		}
		got := f.text(f.api(3)+eventsPath, "Accept", "text/event-stream")
		if !strings.HasPrefix(got, "200 retry: ") || strings.Contains(got, "data:") {
			t.Errorf("a new stream of a browser: got %s, want one that ends without a message", got)
		}
	})
}

// streamByGRPC watches and follows at a node, and returns the errors by which the streams end.
func (f *fleet) streamByGRPC(id core.NodeID) chan error {
	conn := must(grpc.NewClient("passthrough:///"+f.api(id), grpc.WithContextDialer(f.Dial),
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
	conn := must(f.Dial(f.t.Context(), f.api(id)))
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
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) {
		for i := range 20 {
			f.put("k", i)
		}
		events, keys := f.tap(f.api(1)+eventsPath, ""), f.tap(f.api(1)+keysPath, "")
		answers := f.tap(f.api(1)+followPath, "")
		f.put("k", "doomed")
		events.want(moment, "alive doomed")
		keys.want(0, "alive doomed")
		answers.want(0, "19 doomed")
		f.Host(1).Stop()
		f.Host(1).LoseDisk()
		f.Host(1).Start()
		f.put("k", "new")
		released := events.id[:strings.LastIndexByte(events.id, '.')]
		f.tap(f.api(1)+eventsPath, released).want(moment, "lost alive")
		for range 2 {
			f.tap(f.api(1)+followPath, answers.id).want(moment, "new")
			for path, id := range map[string]string{eventsPath: events.id, keysPath: keys.id} {
				s := f.tap(f.api(1)+path, id)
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
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		f.StartGateway(1, 2, 3)
		events, keys := f.tap(GatewayAddr+eventsPath, ""), f.tap(GatewayAddr+keysPath, "")
		n := 0
		write := func(times int) {
			for range times {
				n++
				f.put("k", n)
				f.Pass(7 * time.Millisecond)
			}
		}
		for _, id := range []core.NodeID{1, 2, 3, 3, 2, 1, 2, 3} {
			write(3)
			f.Host(id).Stop()
			write(3)
			f.Host(id).Start()
			f.Pass(2 * time.Second)
		}
		events.wantCount(n)
		keys.wantCount(n)
	})
}

// TestRestartedNodesKeepChangesForAGateway stops the only node that has run since a stream began,
// while the client of the stream is behind.
func TestRestartedNodesKeepChangesForAGateway(t *testing.T) {
	for last := core.NodeID(1); last <= 3; last++ {
		withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
			f.StartGateway(1, 2, 3)
			s := f.tap(GatewayAddr+keysPath, "")
			for _, id := range []core.NodeID{last%3 + 1, (last+1)%3 + 1} {
				f.Host(id).Stop()
				f.Host(id).Start()
				f.Pass(2 * time.Second)
			}
			f.put("k", 1)
			s.wantCount(1)
			s.close()
			for i := range 5 {
				f.put("k", i+1)
			}
			f.Host(last).Stop()
			f.Pass(2 * time.Second)
			f.tap(GatewayAddr+keysPath, s.id).wantCount(5)
		})
	}
}

// TestGatewayFindsTheNodeThatHasTheChanges resumes a stream when one node only has its changes.
func TestGatewayFindsTheNodeThatHasTheChanges(t *testing.T) {
	for has := range core.NodeID(3) {
		withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
			s := f.tap(f.api(has+1)+keysPath, "")
			f.put("k", 0)
			s.want(moment, "alive 0")
			for i := range 5 {
				f.put("k", i+1)
			}
			f.Pass(time.Second) // all nodes have applied them
			f.StartGateway(1, 2, 3)
			f.tap(GatewayAddr+keysPath, s.id).wantCount(5)
			f.Host(has + 1).Stop()
			f.Pass(2 * time.Second)
			f.tap(GatewayAddr+keysPath, s.id).want(3*time.Second, "lost alive")
		})
	}
}

// enableAccess turns access control on, and makes requests those of a user who may read.
func (f *fleet) enableAccess(quota access.Quota) {
	change := func(c access.Change) {
		f.do(1, core.RequestAccess, string(access.Encode(access.Request{Change: &c})))
	}
	for _, role := range []access.Role{access.Admin, access.Read} {
		secret, token := access.NewToken(string(role), 0)
		grants := []access.Grant{{Role: role}}
		change(access.Change{Op: access.AddUser, User: string(role), Grants: grants})
		change(access.Change{Op: access.CreateToken, User: string(role), Token: &token})
		f.token = secret
	}
	change(access.Change{Op: access.SetQuota, User: string(access.Read), Quota: quota})
	change(access.Change{Op: access.Enable})
}

func TestSharedQueryIsChargedToNoConnection(t *testing.T) {
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) {
		f.enableAccess(access.Quota{Connections: 2})
		f.put("k", "old")
		first, second := f.tap(f.api(1)+followPath, ""), f.tap(f.api(1)+followPath, "")
		first.close()
		f.Pass(time.Second)
		third := f.tap(f.api(1)+followPath, "")
		f.put("k", "new")
		second.want(moment, "old new")
		third.want(api.AliveTime, "old new alive")
		if got := f.text(f.api(1) + "/v1/queries/get?k=k"); !strings.Contains(got, "quota") {
			t.Errorf("a third connection: got %s, want a refusal", got)
		}
	})
}

// TestQuotaCountsOnlyConnectionsInUse has connections of the Redis API, which stay open.
func TestQuotaCountsOnlyConnectionsInUse(t *testing.T) {
	withFleet(t, 1, nil, func(t *testing.T, f *fleet) {
		f.enableAccess(access.Quota{Connections: 1})
		wantRead := func(want string) {
			t.Helper()
			f.Pass(moment)
			if got := f.text(f.api(1) + "/v1/queries/get?k=k"); !strings.Contains(got, want) {
				t.Errorf("got %s, want %s", got, want)
			}
		}
		var send func(line, end string)
		for range 3 {
			conn := must(f.Dial(t.Context(), f.api(1)))
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(time.Minute))
			r := bufio.NewReader(conn)
			send = func(line, end string) {
				must(io.WriteString(conn, line))
				for must(r.ReadString('\n')) != end {
				}
			}
			send(fmt.Sprintf("*2\r\n$4\r\nauth\r\n$%d\r\n%s\r\n", len(f.token), f.token), "+OK\r\n")
		}
		wantRead("200 ")
		send("subscribe put other\r\n", ":2\r\n")
		wantRead("quota of 1 connections")
		send("unsubscribe\r\n", ":0\r\n")
		wantRead("200 ")
		for _, path := range []string{eventsPath, keysPath, followPath} {
			s := f.tap(f.api(1)+path, "")
			wantRead("quota of 1 connections")
			s.close()
			wantRead("200 ")
		}
	})
}

func TestGatewayFollowsTheMembers(t *testing.T) {
	for _, isGuarded := range []bool{false, true} {
		withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
			if isGuarded {
				f.enableAccess(access.Quota{})
			}
			f.StartGateway(1, 2, 3)
			events, keys := f.tap(GatewayAddr+eventsPath, ""), f.tap(GatewayAddr+keysPath, "")
			for old := core.NodeID(1); old <= 6; old++ {
				f.change(core.ChangeStep{
					Op: core.ChangeAdd, Node: old + 3, Addr: core.Addr(f.Host(old + 3).PeerAddr()),
				})
				h := f.Host(old + 3)
				h.Join, h.Peers = true, []core.NodeID{old}
				h.Start()
				f.Pass(3 * time.Second)
				f.change(core.ChangeStep{Op: core.ChangeRemove, Node: old})
				f.Host(old).Stop()
				f.Pass(2 * time.Second)
				f.put("k", int(old))
			}
			events.wantCount(6)
			keys.wantCount(6)
			if got := f.text(GatewayAddr + "/readyz"); !strings.HasPrefix(got, "200 ") {
				t.Errorf("the gateway is not ready: %s", got)
			}
			if isGuarded {
				return // a survey needs a certificate
			}
			got := f.text(GatewayAddr + "/v1/cluster/nodes")
			for id := core.NodeID(4); id <= 9; id++ {
				if strings.Contains(got, f.api(id)) != (id > 6) {
					t.Errorf("node %d: got %s", id, got)
				}
			}
		})
	}
}

func TestMembershipHasTheAddressesForClients(t *testing.T) {
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		want := func(addresses ...string) {
			t.Helper()
			for id, n := range f.hosts {
				var got []string
				for _, m := range n.Status().Groups[0].Members {
					got = append(got, m.API)
				}
				if fmt.Sprint(got) != fmt.Sprint(addresses) {
					t.Errorf("node %d: got %v, want %v", id, got, addresses)
				}
			}
		}
		want(f.api(1), f.api(2), f.api(3))
		moved := net.JoinHostPort(f.Host(3).IP.String(), "6001")
		f.Host(3).Stop()
		f.Host(3).API = moved
		f.Host(3).Start()
		f.Pass(3 * time.Second)
		want(f.api(1), f.api(2), moved)
		last := f.Host(1).Group().LastIndex
		f.Pass(time.Minute)
		if f.Host(1).Group().LastIndex != last {
			t.Error("the log grows while nothing changes")
		}
	})
}
