package native

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
	"github.com/tidelock-raft/tidelock/transport/internal/socket"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// identity has the credentials of the request that a connection has read last.
type identity struct {
	certificate string            // the name in the client's certificate; empty: none
	address     string            // of the client
	encoded     []byte            // as in the request
	credentials *core.Credentials // nil: anonymous
}

// readCertificate is called after the handshake.
func (c *conn) readCertificate() {
	if link, ok := c.link.(interface{ ConnectionState() tls.ConnectionState }); ok {
		c.from.certificate = secure.User(link.ConnectionState())
	}
	c.from.address = c.link.RemoteAddr().String()
	c.setCredentials(core.Credentials{Certificate: c.from.certificate})
}

// identify sets the credentials to those of a request. Only a request without any has those of the
// connection, so that the anonymous clients of a gateway do not get its rights.
func (c *conn) identify(encoded []byte) (err error) {
	if bytes.Equal(encoded, c.from.encoded) {
		return nil
	}
	from := core.Credentials{Certificate: c.from.certificate}
	if len(encoded) > 0 {
		from, err = wire.DecodeCredentials(encoded, c.from.certificate)
	}
	c.from.encoded = append(c.from.encoded[:0], encoded...)
	c.setCredentials(from)
	return err
}

func (c *conn) setCredentials(from core.Credentials) {
	c.from.credentials = nil
	if from != (core.Credentials{}) {
		from.Address = c.from.address
		c.from.credentials = new(from)
		if c.users < severalUsers {
			c.chargeTo(c.from.credentials)
		}
	}
}

// severalUsers is the highest conn.users.
const severalUsers = 2

// chargeTo counts the connection in the shares of its user. One with several users is that of a
// gateway, and has a share of its own.
func (c *conn) chargeTo(from *core.Credentials) {
	socket.Claim(c.link, from)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.users > 0 && c.first.Key() == from.Key() {
		return
	}
	if c.users++; c.users == severalUsers {
		from = &core.Credentials{Gateway: from.Address}
	}
	c.first = from
	_ = c.held.ChargeTo(from) // only further bytes are refused
}

// guardedBytes is the memory for a call of guardedStatus, mostly its stack.
const guardedBytes = 8 << 10

// admitGuarded is admitBatch for the status requests that the guard has to allow.
func (c *conn) admitGuarded() {
	c.guarded = slices.DeleteFunc(c.guarded, func(r statusRequest) bool {
		if c.phase >= finished {
			return true
		}
		err := c.take(core.RequestQuery, guardedBytes, 0)
		if err != nil {
			c.refuse(r.id, err)
		} else {
			c.asked += guardedBytes
		}
		return err != nil
	})
}

// guardedStatus answers a status request while access control is on, or in a channel. It does not
// block the reader, whose connection may be that of a gateway or of other machines.
func (c *conn) guardedStatus(r statusRequest) {
	status := r.status()
	if !c.isGuarded(status) {
		(&caller{c, core.RequestQuery, guardedBytes}).Replied(r.id, status.reply)
		return
	}
	ctx := core.WithCredentials(context.Background(), r.from)
	ctx, cancel := context.WithTimeout(ctx, c.server.config.StallTimeout)
	defer cancel()
	reply := status.reply
	if err := c.guard.Authorize(ctx, access.Operation("status")); core.IsDenied(err) {
		reply.Result.Failure, _ = errors.AsType[*core.Failure](err)
		reply.Result.Value, reply.Err = json.Marshal(publicPart(&status.NodeStatus))
	} else if errors.Is(err, core.ErrNotLeader) { // the node cannot know whether to refuse
		public, _ := json.Marshal(publicPart(&status.NodeStatus)) // the whole was encoded before
		c.reply(&wire.Reply{ID: r.id, Outcome: wire.OutcomeBusy, Message: err.Error(), Value: public},
			core.RequestQuery, guardedBytes)
		return
	} else if err != nil {
		reply = core.Reply{Err: err}
	} else if status.Node == 0 && len(status.Groups) > 0 { // a gateway that is in service
		reply = c.relayStatus(ctx, status.Clients)
	}
	(&caller{c, core.RequestQuery, guardedBytes}).Replied(r.id, reply)
}

// relayStatus asks a node for its status with the credentials in ctx. The status that a gateway
// keeps is only the public part, in which a client would take each missing field for a fact.
func (c *conn) relayStatus(ctx context.Context, own *core.ClientsStatus) (reply core.Reply) {
	status, err := c.guard.StatusFor(ctx)
	if err == nil && len(status.Groups) == 0 {
		err = fmt.Errorf("%w: no node has answered the gateway", core.ErrBusy)
	}
	if err != nil {
		return core.Reply{Err: err}
	}
	status.Clients = own
	reply.Result.Value, reply.Err = json.Marshal(&status)
	return reply
}

// publicPart returns what a gateway or a probe needs to know whether a node is ready and leads,
// and where clients reach the other members.
func publicPart(s *core.NodeStatus) core.NodeStatus {
	public := core.NodeStatus{
		Node: s.Node, Cluster: s.Cluster, ClusterName: s.ClusterName, History: s.History, Access: true,
		Closed: s.Closed, AgreedTime: s.AgreedTime,
	}
	if s.Disk != nil {
		public.Disk = &core.DiskStatus{State: s.Disk.State}
	}
	for _, g := range s.Groups {
		part := core.GroupStatus{
			Group: g.Group, Role: g.Role, Term: g.Term, Leader: g.Leader,
			CommitIndex: g.CommitIndex, AppliedIndex: g.AppliedIndex, FeatureLevel: g.FeatureLevel,
			Unready: g.Unready, UnreadyCause: g.UnreadyCause, Name: g.Name, Replica: g.Replica,
		}
		if g.Quarantined != nil {
			part.Quarantined = new(core.Quarantine)
		}
		for _, m := range g.Members {
			if m.API != "" {
				part.Members = append(part.Members, core.MemberStatus{ID: m.ID, API: m.API})
			}
		}
		public.Groups = append(public.Groups, part)
	}
	return public
}

// encodedStatus is a status with the reply that carries it.
type encodedStatus struct {
	core.NodeStatus
	reply core.Reply
}

// statusRequest is a request for the status that guardedStatus answers.
type statusRequest struct {
	id     uint64
	from   *core.Credentials
	status func() *encodedStatus
}

// addStatus adds a status request to the batch. A batch's status is computed once. That may wait
// for another node, if this one has no replica of the machine.
func (c *conn) addStatus(id uint64) {
	if c.status == nil {
		c.status = computedOnce(func() *encodedStatus {
			s := &encodedStatus{NodeStatus: c.server.status(c.service)}
			s.reply.Result.Value, s.reply.Err = json.Marshal(&s.NodeStatus)
			return s
		})
	}
	if c.trunk != nil || c.isGuarded(c.status()) {
		c.guarded = append(c.guarded, statusRequest{id, c.from.credentials, c.status})
		return
	}
	c.answers = append(c.answers, c.encode(id, c.status().reply))
}

// computedOnce is sync.OnceValue for a status that may wait for another node. Further callers wait
// on a channel, because waiting for a mutex would stop the virtual time of package synctest.
func computedOnce(compute func() *encodedStatus) func() *encodedStatus {
	result := make(chan *encodedStatus, 1)
	result <- nil
	return func() *encodedStatus {
		s := <-result
		if s == nil {
			s = compute()
		}
		result <- s
		return s
	}
}

// isGuarded reports whether the guard has to allow a client to read a status.
func (c *conn) isGuarded(s *encodedStatus) bool { return (s.Access || s.Closed) && c.guard != nil }
