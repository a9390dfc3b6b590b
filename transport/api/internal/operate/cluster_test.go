package operate_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/internal/operate"
)

// member is one of three nodes: node 1 leads, and node 3 is down. Zero is a gateway.
type member core.NodeID

func (member) Submit([]core.Request) {}

func (m member) Status() core.NodeStatus {
	s := core.NodeStatus{Node: core.NodeID(m), API: fmt.Sprintf("api%d:7", m)}
	g := core.GroupStatus{Group: core.DefaultGroup, Role: "follower", Leader: 1, Placed: true}
	if m == 1 {
		g.Role = "leader"
	}
	for id := core.NodeID(1); id <= 3; id++ {
		g.Members = append(g.Members, core.MemberStatus{ID: id, Role: "voter", Alive: id < 3,
			Addr: core.Addr(fmt.Sprintf("host%d:9", id))})
		peer := core.PeerStatus{Node: id, API: fmt.Sprintf("api%d:7", id)}
		if id == 3 {
			peer.HeardMS = -1
		}
		s.Peers = append(s.Peers, peer)
	}
	s.Groups = []core.GroupStatus{g}
	return s
}

// clusterAt returns the operations of a member. Node 3 never answers.
func clusterAt(t *testing.T, m member, endpoints map[string]core.NodeID) operate.Cluster {
	statusAt := func(ctx context.Context, endpoint string) (core.NodeStatus, error) {
		var other member
		if _, err := fmt.Sscanf(endpoint, "api%d:7", &other); err != nil || other == m {
			t.Errorf("asked %s, want only the configured addresses of other nodes", endpoint)
		}
		if other == 3 {
			<-ctx.Done()
		}
		return other.Status(), ctx.Err()
	}
	return operate.Cluster{Service: m, Surveyor: operate.NewSurveyor(statusAt, endpoints),
		Submit: func(kind core.RequestKind, data []byte) (core.Reply, error) {
			return core.Reply{}, fmt.Errorf("submitted %d %s", kind, data)
		}}
}

func TestNodesAndGatewaysGiveTheSameDiagnosis(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, operation := range []string{"why", "nodes"} {
			want, err := clusterAt(t, 1, nil).Do(t.Context(), operation, nil)
			if err != nil || !strings.Contains(string(want), `"down","severity":"error","nodes":[3]`) {
				t.Fatalf("%s: got %s, %v, want that node 3 is down", operation, want, err)
			}
			for name, c := range map[string]operate.Cluster{
				"follower":              clusterAt(t, 2, nil),
				"gateway with one node": clusterAt(t, 0, map[string]core.NodeID{"api2:7": 2}),
				"gateway without ids":   clusterAt(t, 0, map[string]core.NodeID{"api1:7": 0, "api3:7": 0}),
			} {
				if got, err := c.Do(t.Context(), operation, nil); string(got) != string(want) {
					t.Errorf("%s: got %s, %v, want %s", name, got, err, want)
				}
			}
		}
	})
}

func TestPlansSubmitNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, c := range []struct{ operation, arguments, want string }{
			{"transfer", `{"plan":true}`, `{"plan":true,"from":1,"to":2,"missing":0}`},
			{"transfer", `{"plan":true,"to":3}`, `"refused":"node 3 does not answer"`},
			{"transfer", `{"plan":true,"from":3}`, `unknown field "from"`},
			{"transfer", `{"plan":false,"to":2}`, `submitted 5 {"to":2}`},
			{"resync", `{"plan":true}`, `{"plan":true,"node":2,"from":1,`},
			{"resync", `{"plan":"yes"}`, `plan must be true or false`},
			{"resync", `{"Plan":true}`, `only the argument plan`},
			{"resync", `plan`, `must be a JSON object`},
			{"resync", ``, `submitted 3`},
		} {
			got, err := clusterAt(t, 2, nil).Do(t.Context(), c.operation, []byte(c.arguments))
			if !strings.Contains(fmt.Sprint(string(got), err), c.want) {
				t.Errorf("%s %s: got %s, %v, want %s", c.operation, c.arguments, got, err, c.want)
			}
		}
	})
}

func TestSurveysAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clusterAt(t, 1, nil)
		results := make(chan error)
		for range 17 {
			go func() {
				_, err := c.Do(t.Context(), "why", nil)
				results <- err
			}()
		}
		for i := range 17 {
			if err := <-results; errors.Is(err, core.ErrBusy) != (i == 0) {
				t.Errorf("answer %d: got %v, want only the first to be busy", i, err)
			}
		}
	})
}

// inHistory is a member of a history.
type inHistory struct {
	member
	id core.HistoryID
}

func (m inHistory) Status() core.NodeStatus {
	s := m.member.Status()
	s.History = &core.History{ID: m.id}
	for i := range s.Groups[0].Members {
		s.Groups[0].Members[i].API = fmt.Sprintf("api%d:%d", i+1, m.id)
	}
	return s
}

func TestGatewayAsksItsMembersIfItsNameLeadsToAStranger(t *testing.T) {
	statusAt := func(_ context.Context, endpoint string) (core.NodeStatus, error) {
		at := inHistory{1, 6}
		_, _ = fmt.Sscanf(endpoint, "api%d:%d", &at.member, &at.id) // the name has neither
		if at.id == 6 && endpoint != "db:7" {
			return core.NodeStatus{}, errors.New("refused")
		}
		s := at.Status()
		s.Peers = nil
		return s, nil
	}
	c := operate.Cluster{
		Service:  inHistory{0, 7},
		Surveyor: operate.NewSurveyor(statusAt, map[string]core.NodeID{"db:7": 0}),
	}
	got, err := c.Do(t.Context(), "nodes", nil)
	for id := 1; id <= 3; id++ {
		if !strings.Contains(string(got), fmt.Sprintf(`"endpoint":"api%d:7"`, id)) {
			t.Errorf("got %s, %v, want node %d", got, err, id)
		}
	}
}
