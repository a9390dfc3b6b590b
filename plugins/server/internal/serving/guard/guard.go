// Package guard checks the requests of a node's clients: who sends them, whether the user may, and
// whether they fit the user's quota and share. It stamps commands with their user, and writes the
// audit trail.
//
// The node's copy of the policy may be behind that of the leader. So before a request is refused,
// the node catches up and checks it again; if it cannot catch up, the client is told to try again.
// The same holds for refusals by a script that may be outdated. A request is also checked again if
// it was allowed, and the user has lost a right before it was carried out.
//
// The users are in the default group. The groups of other machines only have an access.Floor, by
// which they refuse what a node has allowed that is behind. A change that takes a right away is
// answered once they all have it.
//
// Start with Guard.Submit, then read check.go, retry.go and refusal.go; machines.go and floor.go
// are about other machines, accounts.go and turns.go about their time, visitors.go about routes,
// and closed.go about the time without access control. Package core/access has the rules.
package guard

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/issuer"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/login"
)

// Config holds the parts of the node. Issuers and the fields after it may be nil.
type Config struct {
	Service core.Service         // executes allowed requests, for any group
	State   func() *access.State // as of the newest applied entry
	Machine *session.Contract    // of the default group
	Store   core.Store
	Dir     string // the data directory
	Clock   core.Clock
	Agreed  core.Clock // by which credentials expire; see node.AgreedClock
	Log     *slog.Logger
	Issuers *issuer.Set                              // of end users
	UserOf  func(token string) (user, claims string) // see server.Development

	UnsignedRoutes bool // see server.Development

	NeedsLogin bool // see core.NodeStatus
	// WhoNeedsLogin returns a member that has NeedsLogin, or zero. It may wait for the members.
	WhoNeedsLogin func(context.Context) core.NodeID
	// IsEmpty reports whether the node has no log, and so no users. Its status is then public.
	IsEmpty func() bool

	Directory func() *directory.Directory          // as of the newest applied entry
	MachineOf func(core.GroupID) *session.Contract // of another group; empty: no replica is here
}

// Guard is the service for clients. It implements core.Service and core.Guard.
type Guard struct {
	waits

	config    Config
	lua       *session.Contract             // of all machines but the default one
	logged    atomic.Pointer[access.Policy] // of the log at the start; nil once that is applied
	wasReady  atomic.Bool                   // the node has been up to date since its start
	passwords *login.Queue[*call]
	quotas    quotas
	shares    shares
	accounts  accounts
	retries   retries
	tokens    tokenWatch
	confirmed confirmed
	buffers   sync.Pool // of *[]core.Request
	unchecked sync.Pool // of *unchecked

	gatewayUntil atomic.Int64 // a core.Instant; see noteGateway

	fetching  fetching
	templates atomic.Pointer[templates]

	ctx     context.Context // ended by Close
	cancel  context.CancelFunc
	mu      sync.Mutex // orders spawn and Close
	running sync.WaitGroup
}

// New returns the guard of a node that is open and not started yet. It reads the log, so that
// changes of access hold before the node has applied them again.
func New(c Config) (*Guard, error) {
	g := &Guard{config: c, lua: session.ContractOf(new(scripting.Machine))}
	g.passwords, g.retries.queues = g.newPasswords(), map[core.GroupID]*queue{}
	g.waits = waits{g}
	g.confirmed.floors = map[core.GroupID]access.Floor{}
	g.buffers.New = func() any { return new([]core.Request) }
	g.unchecked.New = func() any { return &unchecked{guard: g} }
	logged, err := g.replay(0)
	if err != nil {
		return nil, err
	}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	if logged != c.State().Policy {
		g.logged.Store(logged)
	}
	return g, nil
}

// Start is called once the node has started.
func (g *Guard) Start() {
	g.spawn(g.awaitReplay)
	g.spawn(g.awaitReady)
	g.spawn(g.recordRecovery)
	if g.config.NeedsLogin {
		g.spawn(g.logClosed)
	}
	if g.config.Issuers != nil {
		g.spawn(g.fetchKeys)
	}
}

// Close answers the requests that wait in the guard, and ends its goroutines.
func (g *Guard) Close() error {
	g.mu.Lock()
	g.cancel()
	g.mu.Unlock()
	g.running.Wait()
	return nil
}

// spawn runs f in a goroutine. f must end soon after g.ctx.
func (g *Guard) spawn(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.ctx.Err() != nil {
		go f() // it only has callers to answer
		return
	}
	g.running.Go(f)
}

// policy returns the newest policy that the node knows.
func (g *Guard) policy() *access.Policy {
	p, _ := g.newestPolicy()
	return p
}

// newestPolicy is policy, and reports whether that is applied. If not, it may never be committed.
func (g *Guard) newestPolicy() (p *access.Policy, isApplied bool) {
	logged := g.logged.Load() // first, because it is removed after the state has changed
	if p := g.config.State().Policy; logged == nil || p.Index >= logged.Index {
		return p, true
	}
	return logged, false
}

// Submit implements core.Service.
func (g *Guard) Submit(requests []core.Request) {
	if g.servesAll() && g.areAnonymousCalls(requests) {
		g.submitUnchecked(requests) // the leader refuses them if access control is on by then
		return
	}
	g.submit(requests, false)
}

func (g *Guard) areAnonymousCalls(requests []core.Request) bool {
	for i := range requests {
		r := &requests[i]
		if r.Credentials != nil || r.User != "" || r.Claims != "" || !isForMachine(r.Kind) ||
			g.isRoute(r.Group, r.Kind, r.Data) {
			return false
		}
	}
	return true
}

func (g *Guard) submit(requests []core.Request, isTrusted bool) {
	calls, b := make([]call, len(requests)), g.newBatch()
	for i := range requests {
		calls[i] = call{guard: g, request: requests[i], isTrusted: isTrusted}
		calls[i].mayRoute = isTrusted && g.config.UnsignedRoutes
		b.add(&calls[i])
	}
	b.submit()
}

// Status implements core.Service.
func (g *Guard) Status() core.NodeStatus {
	s := g.config.Service.Status()
	p := g.policy()
	s.Access, s.HasMachineGrants = p.Enabled, p.HasMachineGrants()
	s.Closed = g.config.NeedsLogin && !p.Enabled // by the same policy, or both could be false
	s.EndingTokens = g.tokens.ending(g.config.State(), g.AgreedTime())
	s.Issuers = withRights(s.Issuers, p)
	return s
}

// Authorize implements core.Guard. Profiles, messages and the configuration do not come from the
// state, so a node that lacks the state could serve them; it therefore first finds out whether
// access control is on. It does the same before it accepts a password or a token, except for its
// status.
func (g *Guard) Authorize(ctx context.Context, a core.Action) error {
	from := core.CredentialsOf(ctx)
	logsIn := from != nil && (from.User != "" || from.Token != "") && !access.IsOperation(a, "status")
	wasReady := g.wasReady.Load()
	if !wasReady && access.IsOperation(a, "status") && g.config.IsEmpty != nil && g.config.IsEmpty() {
		return nil
	}
	isOpen := g.servesAll() || !isForData(a) && !g.config.NeedsLogin && !g.policy().Enabled
	if isOpen && (wasReady || !logsIn && !access.IsOperation(a, "debug")) {
		return nil
	}
	reply := ask(ctx, g, core.Request{
		Kind: core.RequestAccess, Data: access.Encode(access.Request{Check: new(a)}),
		Credentials: from,
	})
	if f := reply.Result.Failure; f != nil {
		return f
	}
	if errors.Is(reply.Err, core.ErrUnknownOutcome) { // a check changes nothing
		return cmp.Or(ctx.Err(), context.DeadlineExceeded)
	}
	return reply.Err
}

// StatusFor implements core.Guard.
func (g *Guard) StatusFor(ctx context.Context) (core.NodeStatus, error) {
	if err := g.Authorize(ctx, access.Operation("status")); err != nil {
		return core.NodeStatus{}, err
	}
	return g.Status(), nil
}

// Trusted returns the service for code in the process of the node. Its requests without credentials
// are those of access.NodeUser.
func (g *Guard) Trusted() core.Service { return trusted{g} }

type trusted struct{ *Guard }

// Submit implements core.Service.
func (t trusted) Submit(requests []core.Request) { t.submit(requests, true) }

// ask submits a request once, and waits for the reply until ctx ends. A request without a group is
// for the default one.
func ask(ctx context.Context, s core.Service, r core.Request) core.Reply {
	r.Group = cmp.Or(r.Group, core.DefaultGroup)
	reply, err := new(api.Sender).Do(ctx, s, r, api.Retry{})
	if reply.Result.Failure == nil {
		reply.Err = err
	}
	return reply
}
