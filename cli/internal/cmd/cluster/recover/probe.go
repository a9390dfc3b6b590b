package recover

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/api/port"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/link"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/tcp"
)

// probeTime is the timeout of each step of a probe.
const probeTime = 2 * time.Second

// probed is the result of probing a member at its address in the log.
type probed struct {
	Node  core.NodeID      `json:"node"`
	Addr  core.Addr        `json:"addr"`
	Seen  string           `json:"seen"` // a description
	State state            `json:"state"`
	Group core.GroupStatus `json:"-"` // set if the node answers clients

	History core.HistoryID `json:"-"` // likewise
}

// state classifies a probed.
type state string

// The states of a probed member. stateSilent does not mean that its disk is lost.
const (
	stateRunning  state = "runs"    // it answers, and identifies itself
	stateOccupied state = "taken"   // something listens at its address; it may be the member
	stateSilent   state = "silence" // nothing answers
)

// probeAll tries to reach members at their addresses in the log: first at every address where they
// may listen for clients, then where they listen for peers.
func probeAll(
	ctx context.Context, o connect.Options, own client.Origin, members []core.Member,
) ([]probed, error) {
	c, err := o.Connect(client.Config{Endpoints: o.Addresses(), Timeout: o.Timeout})
	if err != nil {
		return nil, err
	}
	defer c.Close()
	signs := make([]probed, len(members))
	var group sync.WaitGroup
	for i, m := range members {
		group.Go(func() { signs[i] = probe(ctx, c, o, own, m) }) // each step has a time limit
	}
	group.Wait()
	return signs, nil
}

func probe(
	ctx context.Context, c connect.Client, o connect.Options, own client.Origin, m core.Member,
) probed {
	s := probed{Node: m.ID, Addr: m.Addr}
	_, hostPort := m.Addr.Split()
	connect.AwaitLookup(ctx, o.Env, string(hostPort)) // a lookup may take longer than probeTime
	var given []string
	for _, e := range o.Endpoints {
		given = append(given, connect.AddressesOf(ctx, o, e)...)
	}
	found, ok := diagnose.Find(ctx, c, own.Cluster, m, given)
	if ok && !waits(found) && !isNamesake(found, own.History, m) {
		s = answering(found)
		s.Node, s.Addr = m.ID, m.Addr
		return s
	}
	s.State, s.Seen = probePeerAddress(ctx, peerDialer(o), own.Cluster, m)
	return s
}

// answering returns the probed of a node that answers clients.
func answering(n diagnose.Node) probed {
	s := probed{Node: n.Status.Node, State: stateRunning, Seen: "answers at " + n.Endpoint}
	if g := n.Group(); g != nil {
		s.Group = *g
	}
	if h := n.Status.History; h != nil {
		s.History = h.ID
	}
	return s
}

// isNamesake reports whether a node with the id of a member certainly belongs to another cluster of
// the same name: its history is unrelated, and its address for peers is another.
func isNamesake(n diagnose.Node, own core.History, m core.Member) bool {
	hasMoved := func(o core.MemberStatus) bool { return o.ID == m.ID && o.Addr != m.Addr }
	g := n.Group()
	return g != nil && isUnrelated(n, own) && slices.ContainsFunc(g.Members, hasMoved)
}

// isUnrelated reports whether the history of a node is known, and unrelated to a known one.
func isUnrelated(n diagnose.Node, own core.History) bool {
	h := n.Status.History
	return h != nil && h.ID != 0 && own.ID != 0 && h.ID != own.ID && !h.IsRelatedTo(own)
}

type dialFunc func(ctx context.Context, address string) (net.Conn, error)

// peerDialer returns the function that connects to an address for peers, within probeTime.
func peerDialer(o connect.Options) dialFunc {
	return func(ctx context.Context, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, probeTime)
		defer cancel()
		if o.DialPeer != nil {
			return o.DialPeer(ctx, address)
		}
		return port.NewResolver(nil).Dial(ctx, address, nil)
	}
}

// probePeerAddress determines who listens at a member's address for peers.
func probePeerAddress(
	ctx context.Context, dial dialFunc, cluster core.ClusterID, m core.Member,
) (state, string) {
	_, hostPort := m.Addr.Split()
	conn, err := dial(ctx, string(hostPort))
	if err != nil {
		return stateSilent, err.Error()
	}
	knocking, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	answer, err := tcp.Knock(knocking, conn, cluster)
	if err != nil {
		answer, err = askPage(ctx, dial, string(hostPort), cluster)
	}
	switch {
	case err == nil && answer.Node == m.ID && answer.Cluster == cluster:
		return stateRunning, fmt.Sprintf("answers its peers at %s", hostPort)
	case err == nil:
		return stateSilent, fmt.Sprintf("node %d of cluster %d is at %s now", answer.Node, answer.Cluster,
			hostPort)
	}
	if conn, err = dial(ctx, string(hostPort)); err == nil {
		looking, cancel := context.WithTimeout(ctx, probeTime)
		defer cancel()
		if shown, _ := secure.Shows(looking, conn, m.ID); shown { // an error: it speaks no TLS
			return stateRunning, fmt.Sprintf("presents its certificate at %s", hostPort)
		}
	}
	return stateOccupied, fmt.Sprintf("something listens at %s", hostPort)
}

// maxPage bounds an answer over HTTP, in bytes.
const maxPage = 8 << 10

// askPage requests the hello page of transport http, which names the node.
func askPage(
	ctx context.Context, dial dialFunc, hostPort string, cluster core.ClusterID,
) (answer link.Answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	conn, err := dial(ctx, hostPort)
	if err != nil {
		return answer, err
	}
	defer conn.Close()
	if deadline, ok := ctx.Deadline(); ok {
		err = conn.SetDeadline(deadline)
	}
	if err == nil {
		_, err = fmt.Fprintf(conn, "GET /raft/hello HTTP/1.0\r\nHost: %s\r\nTidelock-Version: %d\r\n"+
			"Tidelock-Cluster: %d\r\nTidelock-From: 0\r\nTidelock-To: 0\r\nTidelock-Incarnation: 0"+
			"\r\n\r\n", hostPort, link.Version, cluster)
	}
	if err != nil {
		return answer, err
	}
	page, err := io.ReadAll(io.LimitReader(conn, maxPage))
	if err != nil {
		return answer, err
	}
	_, body, _ := bytes.Cut(page, []byte("\r\n\r\n"))
	if err = json.Unmarshal(body, &answer); err == nil && answer.Version == 0 {
		err = errors.New("the answer is not from a node")
	}
	return answer, err
}
