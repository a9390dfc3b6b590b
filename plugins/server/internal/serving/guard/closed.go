package guard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// This file has whom a node serves while access control is off. The program that runs the node,
// routes and the recovery token are always served. Other clients get:
//
//	with Config.NeedsLogin  nothing: the node is closed
//	with Config.Issuers     no commands, queries or watches, which would ignore their tokens
//	otherwise               everything

// closedText is why a closed node is not ready. Strangers read it, so it has no path.
const closedText = "access control is off, and other hosts reach this node, so it serves no " +
	"client; on its host, run tidelock access recover DIR with its data directory"

// closedPeriod is the time between two looks at whether the node is closed, for the log.
const closedPeriod = time.Second

// gatewayTime is how long a gateway counts after an access.GatewayMark. It sends one each second.
const gatewayTime = 5 * time.Second

// issuerText is why a node with an issuer refuses a call.
const issuerText = "this node has an issuer, so it takes no commands, queries or watches until " +
	"access control is on: run tidelock user add NAME --role admin, and tidelock access enable"

// IsClosed reports whether the node refuses its clients because access control is off. It does not
// block.
func (g *Guard) IsClosed() bool { return g.config.NeedsLogin && !g.policy().Enabled }

// AddClosed sets the fields about logins in a status of the default group. A node that is not up to
// date keeps its own cause: access control may be on by now.
func (g *Guard) AddClosed(s *core.NodeStatus) {
	hasGateway := g.config.Clock.Now() < core.Instant(g.gatewayUntil.Load())
	s.NeedsLogin, s.Closed = g.config.NeedsLogin || hasGateway, g.IsClosed()
	for i := range s.Groups {
		if group := &s.Groups[i]; s.Closed && group.Leader != 0 && group.Unready == "" {
			group.UnreadyCause, group.Unready = core.UnreadyClosed, closedText
		}
	}
}

// noteGateway records a request with access.GatewayMark.
func (b *batch) noteGateway(from *core.Credentials) {
	if from != nil && from.Token == access.GatewayMark {
		b.guard.gatewayUntil.Store(int64(b.now) + gatewayTime.Nanoseconds())
	}
}

// servesAll reports whether every client may do everything.
func (g *Guard) servesAll() bool {
	return !g.config.NeedsLogin && g.config.Issuers == nil && !g.policy().Enabled
}

// admitWithoutUsers returns an error unless a call may proceed while access control is off.
func (b *batch) admitWithoutUsers(c *call, in *intent) error {
	switch config := &b.guard.config; {
	case c.isTrusted || b.isRecovery(c.request.Credentials):
	case config.NeedsLogin && c.isCurrent:
		return b.closedRefusal()
	case config.NeedsLogin:
		return unauthenticated(closedText) // not final: the node first catches up
	case config.Issuers != nil && (isForData(in.action) || slices.ContainsFunc(in.parts, isForData)):
		return &core.Failure{Code: core.CodeForbidden, Message: issuerText}
	}
	return nil
}

// isForData reports whether an action is a command, a query or a watch, or browses the collections.
func isForData(a core.Action) bool {
	return access.IsOperation(a, "state") ||
		slices.Contains([]string{access.Command, access.Query, access.Topic, access.Keys}, a.Kind)
}

// closedRefusal returns the answer of a closed node that is up to date. It is final only at a
// leader that no open voter can replace. Elsewhere it sends the client on, because other nodes may
// serve, as during an upgrade.
func (b *batch) closedRefusal() error {
	if b.closed != nil {
		return b.closed
	}
	s := b.guard.group()
	mayServe := func(m core.MemberStatus) bool {
		return m.ID != s.Leader && m.Role == "voter" && m.Alive && !m.Yields && !m.Barred
	}
	switch {
	case s.Role != "leader":
	case slices.ContainsFunc(s.Members, mayServe):
		s.Leader = 0
	default:
		b.closed = unauthenticated(closedText)
		return b.closed
	}
	b.closed = elsewhereError{s.Leader}
	return b.closed
}

// elsewhereError is the refusal of a closed node that clients repeat at another node.
type elsewhereError struct{ leader core.NodeID }

func (elsewhereError) Error() string { return closedText }

func (e elsewhereError) Unwrap() []error {
	return []error{api.ErrNoLeader, api.ErrCutOff, &core.NotLeaderError{Leader: e.leader}}
}

// disable submits the request that turns access control off, unless a member would be closed then.
func (g *Guard) disable(c *call, r core.Request) {
	g.spawn(func() {
		if id := g.config.WhoNeedsLogin(g.ctx); id != 0 {
			c.fail(&core.Failure{Code: access.CodeInvalid, Message: fmt.Sprintf("other hosts reach node "+
				"%d, or a gateway in front of it, which would serve no client without access control; to "+
				"let any host read and change all data, first restart them with --insecure", id)})
			return
		}
		g.config.Service.Submit([]core.Request{r})
	})
}

// logClosed logs the way in whenever the node has become closed.
func (g *Guard) logClosed() {
	for isLogged := false; sleep.For(g.ctx, closedPeriod) == nil; {
		if !g.IsClosed() {
			isLogged = false
		} else if !isLogged && g.group().UnreadyCause == core.UnreadyClosed {
			isLogged = true
			g.config.Log.Error("access control is off, and other hosts reach this node, so it serves no "+
				"client", "next", "tidelock access recover "+quote.Path(g.config.Dir))
		}
	}
}

// AddAdmin adds access.FirstAdmin with a token that does not expire, unless its hash is nil, and
// turns access control on. It is for a new cluster, and may be repeated after an error.
func (g *Guard) AddAdmin(ctx context.Context, tokenHash []byte) error {
	token := &access.Token{Hash: tokenHash}
	if p := g.policy(); p.Enabled {
		u := p.User(access.FirstAdmin)
		isSame := func(t access.Token) bool { return t.ID() == token.ID() }
		if tokenHash != nil && (u == nil || !slices.ContainsFunc(u.Tokens, isSame)) {
			return errors.New("access control is on already")
		}
		return nil
	}
	for _, change := range []access.Change{
		{Op: access.AddUser, User: access.FirstAdmin, Grants: []access.Grant{{Role: access.Admin}}},
		{Op: access.CreateToken, User: access.FirstAdmin, Token: token},
		{Op: access.Enable},
	} {
		if change.Op == access.CreateToken && tokenHash == nil {
			continue
		}
		_, err := new(api.Sender).Do(ctx, g.Trusted(), core.Request{
			Group: core.DefaultGroup, Kind: core.RequestAccess,
			Data: access.Encode(access.Request{Change: &change}),
		}, api.Retry{NoLeader: true, Busy: true})
		if err != nil && !errors.Is(err, &core.Failure{Code: access.CodeExists}) {
			return fmt.Errorf("%s: %w", change.Op, err)
		}
	}
	return nil
}
