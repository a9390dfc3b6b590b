package discovery

import (
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// site is the nodes that answer, by host. A host is a letter, and the name db has several.
type site struct {
	nodes map[string]*description
	db    string // its hosts; empty: the lookup fails
}

// addresses converts a list of names, in which each has the port 9000.
func addresses(names string) (list []string) {
	for name := range strings.FieldsSeq(names) {
		list = append(list, name+":9000")
	}
	return list
}

// run starts the members of a history on hosts, in place of other nodes. The first leads.
func (s *site) run(history core.HistoryID, hosts, names string) {
	var members []Peer
	for i, host := range strings.Fields(hosts) {
		members = append(members, Peer{core.NodeID(i + 1), core.Addr(host + ":9001")})
	}
	for _, m := range members {
		host := HostOf(m.Addr)
		s.nodes[host] = &description{
			Process: uint64(host[0]), Names: addresses(names), Members: members, HasData: true,
			DiscoveredNode: core.DiscoveredNode{
				Address: host + ":9000", Addr: m.Addr, State: core.DiscoveryMember, Cluster: "tidelock",
				Node: m.ID, History: history, Leads: m.ID == 1,
			},
		}
	}
}

// survey returns what a node with some names finds.
func (s *site) survey(t *testing.T, names string, own core.HistoryID) *survey {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(s.nodes[HostOf(core.Addr(r.Host))])
	}))
	defer server.Close()
	c := newClient(Network{
		Timeout: time.Minute,
		Dial: func(context.Context, string) (net.Conn, error) {
			return net.Dial("tcp", server.Listener.Addr().String())
		},
		Resolve: func(_ context.Context, host string) ([]string, error) {
			if host != "db" {
				return []string{host}, nil
			} else if s.db == "" {
				return nil, errors.New("no answer")
			}
			return strings.Fields(s.db), nil
		},
	})
	defer c.close()
	return c.survey(t.Context(), search{
		names: addresses(names), port: "9000", cluster: "tidelock", own: describeRequest{History: own},
	})
}

// Node 3 of history 7 has been on host c, where history 8 now has a node.
func TestStrangerBlocksNoJoinButASecondHistoryDoes(t *testing.T) {
	removeThird := func(s *site) {
		s.nodes["a"].Members, s.nodes["b"].Members = s.nodes["a"].Members[:2], s.nodes["a"].Members[:2]
	}
	continues := func(host string, history core.HistoryID) func(*site) {
		return func(s *site) { s.nodes[host].After = history }
	}
	for name, c := range map[string]struct {
		own, other, db string // the names of the histories, and the hosts of db
		change         func(*site)
		isStranger     bool
	}{
		"DNS is current":            {"db", "other", "a b", nil, true},
		"DNS is outdated":           {"db", "other", "a b c", nil, true},
		"the name of a namespace":   {"db", "db", "a b", nil, true},
		"both lists have the host":  {"a b c", "c x y", "", nil, true},
		"the member was removed":    {"a b c", "c x y", "", removeThird, true},
		"one name for both":         {"db", "db", "a b c x y", nil, false},
		"one name, after a removal": {"db", "db", "a b c", removeThird, false},
		"one list for both":         {"a b c", "a b c", "", nil, false},
		"lists that overlap":        {"a b c", "b c x y", "", nil, false},
		"the name has all of both":  {"db", "other", "a b c x y", nil, false},
		"a shared name fails":       {"a db", "db", "", nil, false},
		"a recovery":                {"db", "db", "a b", continues("c", 7), false},
		"left out of a recovery":    {"db", "db", "a b", continues("a", 8), false},
		"a drill":                   {"db", "other", "a b", continues("c", 7), true},
		"a drill, outdated DNS":     {"db", "other", "a b c", continues("c", 7), true},
		"a drill, all in the name":  {"db", "other", "a b c x y", continues("c", 7), true},
		"seen from the drill":       {"db", "other", "a b", continues("a", 8), true},
		"another spelling":          {"db", "DB.", "a b", continues("c", 7), false},
		"a restore with a new list": {"a b c", "c x y", "", continues("c", 7), false},
		"a restore with a list":     {"db", "c x y", "a b", continues("c", 7), false},
		"a restore with an address": {"db", "192.0.2.1", "a b", continues("c", 7), false},
		"a list beside a name":      {"a b c", "other", "", continues("c", 7), false},
	} {
		s := &site{nodes: map[string]*description{}, db: c.db}
		s.run(7, "a b c", c.own)
		s.run(8, "c x y", c.other)
		if c.change != nil {
			c.change(s)
		}
		waiting := waitingNodes(1).nodes[0].description
		leader, cause, reason := chooseLeader(s.survey(t, c.own, 0), waiting)
		joins := leader != nil && leader.History == 7
		if joins != c.isStranger || !joins && cause != core.WaitsForHistory {
			t.Errorf("%s: got the leader %v, %s", name, leader, reason)
		}
		if n := s.survey(t, c.own, 7).find('c'); n.Stranger != c.isStranger ||
			n.Stranger && c.change == nil && n.InPlaceOf != 3 {
			t.Errorf("%s: a member sees %+v", name, n.DiscoveredNode)
		}
	}
}

func TestWaitingNodeDoesNotJoinAStrangerWhileItsClusterHasNoLeader(t *testing.T) {
	s := &site{nodes: map[string]*description{}}
	s.run(7, "a b c", "a b c")
	s.run(8, "c x y", "c x y")
	s.nodes["a"].Leads = false
	_, cause, reason := chooseLeader(s.survey(t, "a b c", 0), waitingNodes(1).nodes[0].description)
	if cause != core.WaitsForLeader {
		t.Errorf("got %s: %s", cause, reason)
	}
}

// History 8 was restored from history 7, which runs on a, b and c, and looks for its nodes at db.
func TestOnlyAClusterUnderItsOwnNameStopsAnAncestor(t *testing.T) {
	for name, c := range map[string]struct {
		hosts, names, db string // of history 8, and the hosts of db
		after            core.HistoryID
		stops            bool
	}{
		"a restore":                     {"x y z", "db", "a b c x y z", 7, true},
		"the old hosts are not in DNS":  {"x y z", "db", "x y z", 7, true},
		"a trial on one host":           {"x", "db", "a b c x", 7, false},
		"a trial with another name":     {"x y z", "other", "a b c x y z", 7, false},
		"another namespace, stale DNS":  {"c x y", "db", "a b c", 7, false},
		"a copy with the original name": {"x y z", "db", "a b c x y z", 0, false},
	} {
		s := &site{nodes: map[string]*description{}, db: c.db}
		s.run(7, "a b c", "db")
		s.run(8, c.hosts, c.names)
		for host := range strings.FieldsSeq(c.hosts) {
			s.nodes[host].After = c.after
		}
		if reason := findRefusal(s.survey(t, "db", 7), s.nodes["a"]); (reason != "") != c.stops {
			t.Errorf("%s: got the reason %q", name, reason)
		}
	}
}

// The founder has the id and the address of an old member, and has yet to begin its history.
func TestWaitingNodeDoesNotJoinTheAncestorOfAFounder(t *testing.T) {
	s := &site{nodes: map[string]*description{}, db: "a b c"}
	s.run(7, "a b c", "db")
	s.nodes["c"].History, s.nodes["c"].After, s.nodes["c"].Members = 0, 7, nil
	_, cause, reason := chooseLeader(s.survey(t, "db", 0), waitingNodes(1).nodes[0].description)
	if cause != core.WaitsForHistory {
		t.Errorf("got %s: %s", cause, reason)
	}
}
