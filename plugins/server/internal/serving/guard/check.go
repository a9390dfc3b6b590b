package guard

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/login"
)

// batch checks calls against one policy, and submits together those that are allowed.
type batch struct {
	guard    *Guard
	policy   *access.Policy
	now      core.Instant
	allowed  *[]core.Request
	recovery string // the recovery token; empty: there is none, or it was not read

	isApplied bool  // policy is applied, not merely read from the log
	closed    error // see closedRefusal; nil: not needed yet

	// The calls of a connection share their credentials, which are checked once.
	credentials *core.Credentials
	who         identity

	holder    *holder // of the last call that was counted by user
	poolBytes int64   // the limit of its pool

	account *account // of the last call that had one
	crowd   *account // likewise, of all visitors
	delayed []*call  // that have to wait for their turns
}

func (g *Guard) newBatch() batch {
	policy, isApplied := g.newestPolicy()
	return batch{
		guard: g, policy: policy, isApplied: isApplied, now: g.config.Clock.Now(),
		allowed: g.buffers.Get().(*[]core.Request),
	}
}

func (b *batch) submit() {
	if len(*b.allowed) > 0 {
		b.guard.config.Service.Submit(*b.allowed)
	}
	if len(b.delayed) > 0 {
		b.guard.delay(b.delayed)
	}
	clear(*b.allowed)
	*b.allowed = (*b.allowed)[:0]
	b.guard.buffers.Put(b.allowed)
}

// add checks a call. It answers it, makes it wait, or adds it to those that are allowed.
func (b *batch) add(c *call) {
	isRoute := b.guard.isRoute(c.request.Group, c.request.Kind, c.request.Data)
	if isRoute && !c.mayRoute {
		c.fail(routeRefusal(c.request.Kind))
		return
	}
	in, malformed := b.guard.intentOf(&c.request)
	if in.note != "" && c.isTrusted && c.request.Credentials == nil &&
		scripting.IsResumeCalls(c.request.Data) {
		in.note = "" // the node binds a new outbox to its history, which is no operator's decision
	}
	b.guard.locate(&c.request, &in)
	if in.note != "" { // it repeats what the caller has typed
		in.note = access.HideTokens(in.note)
	}
	c.policy, c.user, c.claims, c.note = b.policy, "", "", in.note
	c.isListing = in.isListing
	if in.access.Check != nil {
		b.noteGateway(c.request.Credentials)
	}
	var err error
	switch {
	case c.sender != "":
		err = b.admitRoute(c)
	case b.policy.Enabled:
		err = b.authorize(c, &in)
	default:
		err = b.admitWithoutUsers(c, &in)
		c.setUserWithoutPolicy(isRoute)
	}
	switch {
	case err == nil && malformed != nil:
		c.fail(&core.Failure{Code: access.CodeInvalid, Message: malformed.Error()})
	case err == nil && c.isForOther() && !b.isApplied:
		c.confirm() // its index may exceed the floor of a change that takes its place in the log
	case err == nil:
		b.pass(c, &in)
	case err == login.ErrWaiting, err == errDelayed:
	case (core.IsDenied(err) || err == b.guard.errNoGroup()) && !c.isCurrent:
		c.confirm()
	default:
		c.fail(err)
	}
}

// setUserWithoutPolicy sets the user of the few calls that have one while access control is off.
func (c *call) setUserWithoutPolicy(isRoute bool) {
	switch r, userOf := &c.request, c.guard.config.UserOf; {
	case isRoute && r.Kind.IsCommand():
		c.user = access.NodeUser
	case userOf != nil && r.Credentials != nil && isForMachine(r.Kind):
		c.user, c.claims = userOf(r.Credentials.Token)
	}
}

// authorize sets the user of a call, and returns an error unless the call may proceed.
func (b *batch) authorize(c *call, in *intent) error {
	from := c.request.Credentials
	switch {
	case from == nil && c.isTrusted:
		c.user = access.NodeUser
		return nil
	case b.isRecovery(from):
		c.user = access.RecoveryUser
		return nil
	case from == nil || from != b.credentials:
		who, err := b.identify(c)
		if err != nil {
			return err
		}
		b.credentials, b.who = from, who
	}
	c.user, c.claims = b.who.name, b.who.claims
	if c.waiting != nil {
		return c.waiting.count(c.user, b.who.account.Quota, b.now)
	}
	if err := b.share(c); err != nil {
		return err
	}
	if err := b.guard.charge(c, b.who.account.Quota, b.now, max(1, len(in.parts))); err != nil {
		return err
	}
	err := b.permit(in, from)
	if in.isLost && (err == nil || b.guard.directory().IsEnabled()) { // the machine may be dropped
		return b.guard.errNoGroup()
	}
	if err != nil {
		return err
	}
	return b.takeTurn(c)
}

// permit returns an error unless the roles of the client allow what it asks for.
func (b *batch) permit(in *intent, from *core.Credentials) error {
	for _, part := range in.parts { // first, so that a refusal names the call
		if !b.who.may(part) {
			return b.who.refusal(part)
		}
	}
	if !b.who.may(in.action) && !b.who.may(in.instead) && !in.setsOwnPassword(from) {
		return b.who.refusalOf(in)
	}
	return nil
}

// pass carries out a call that is allowed.
func (b *batch) pass(c *call, in *intent) {
	r := c.request
	r.Caller, r.User, r.Claims, r.Credentials = c, c.user, c.claims, nil
	r.Checked, r.AtLeast = b.policy.Index, max(r.AtLeast, c.own.index)
	if c.sender != "" {
		r.User = c.userBelow()
	}
	if r.Kind.IsForCluster() {
		r.Group = core.DefaultGroup
	}
	switch {
	case in.access.Change != nil:
		c.stampChange(&r, in.access.Change)
		if in.access.Change.Op == access.Disable && b.guard.config.WhoNeedsLogin != nil {
			b.guard.disable(c, r)
			return
		}
	case r.Kind == core.RequestAccess:
		b.read(c, in.access)
		return
	case !b.policy.Enabled && c.user == "":
		c.note = ""
	case r.Kind == core.RequestCommand:
		c.stamp(&r, access.OfCommand, r.Data)
	case r.Kind.IsCommand():
		c.stamp(&r, access.OfSession, r.Data)
	case r.Kind != core.RequestQuery:
		b.guard.operate(c, r)
		return
	case c.isForAllStreams(in): // it must not wait behind the slow queries of its user
		r.User, r.Claims = access.NodeUser, ""
	}
	if c.note != "" && (isOther(r.Group) || r.Kind == core.RequestQuery) { // no entry has the note
		b.guard.submitRecorded(c, r)
		return
	}
	*b.allowed = append(*b.allowed, r)
}

// stampChange turns r into the request for a change of access.
func (c *call) stampChange(r *core.Request, change *access.Change) {
	change.Level = c.guard.group().FeatureLevel
	if change.Op.MayRevoke(true) {
		c.revocation = change.Op
	}
	c.stamp(r, access.OfChange, access.Encode(c.policy.Stored(*change)))
}

// intent is what a request asks for.
type intent struct {
	action core.Action
	parts  []core.Action  // of the calls of a batch
	note   string         // for the audit trail; empty: none
	access access.Request // of a core.RequestAccess
	isLost bool           // the directory lacks its group, so that the actions have no machine

	instead   core.Action // allows the request too; zero: none
	isListing bool        // it only reads the directory
}

// setsOwnPassword reports whether a user who has sent the old password sets a new one.
func (in *intent) setsOwnPassword(from *core.Credentials) bool {
	c := in.access.Change
	return c != nil && c.Op == access.SetPassword && from.Token == "" && c.User == from.User
}

var (
	errKey  = errors.New("a request must have a key if and only if it is a RequestKeyed")
	errKind = errors.New("this node accepts no client request of kind")
)

// intentOf decodes a request. With an error, the action is that of learning about the error.
func (g *Guard) intentOf(r *core.Request) (in intent, err error) {
	switch r.Kind {
	case core.RequestCommand, core.RequestQuery:
		return g.intentOfCall(r.Group, r.Data, r.Kind == core.RequestQuery), nil
	case core.RequestSession, core.RequestKeyed:
		h, command, err := session.Decode(r.Data)
		if err == nil && (h.Op == session.OpKeyed) != (r.Kind == core.RequestKeyed) {
			err = errKey
		}
		if err != nil || h.Op == session.OpOpen || h.Op == session.OpClose {
			return intent{action: access.Operation(access.Session)}, err
		}
		return g.intentOfCall(r.Group, command, false), nil
	case core.RequestAccess:
		if in, err = intentOfAccess(r.Data); err == nil && in.access.Change != nil {
			err = g.checkGrants(in.access.Change)
		}
		return in, err
	case core.RequestDirectory:
		return intentOfDirectory(r.Data)
	}
	name := operations[r.Kind].name
	if name == "" {
		return intent{action: access.Operation(access.Describe)},
			fmt.Errorf("%w %d; the client may be of a newer release than the node", errKind, r.Kind)
	}
	if purgedBy(r) != 0 {
		name = "purge"
	}
	return intent{action: access.Operation(name), note: noteOf(r)}, checkOperation(r)
}

// checkOperation returns an error for an operation that only nodes may ask for.
func checkOperation(r *core.Request) error {
	if isOther(r.Group) && operations[r.Kind].isPlaced {
		return errPlaced
	}
	operation, user, ok := decodeForwarded(r.Kind, r.Data)
	if ok && *user != "" {
		return errors.New("the field user is set by nodes, not by clients")
	}
	if c, isChange := operation.(*core.Change); ok && isChange && c.Epoch != 0 {
		return errors.New("the field epoch is set by nodes, not by clients")
	}
	return nil
}

func (g *Guard) intentOfCall(group core.GroupID, data []byte, isQuery bool) (in intent) {
	namer := g.config.Machine.Namer
	if isOther(group) {
		namer = g.lua.Namer
	}
	switch {
	case namer != nil:
		in.action, in.note = namer.ActionOf(data, isQuery)
		in.parts = namer.PartsOf(data)
	case isQuery:
		in.action.Kind = access.Query
	default:
		in.action.Kind = access.Command
	}
	return in
}

func intentOfAccess(data []byte) (intent, error) {
	r, err := access.DecodeRequest(data)
	in := intent{action: access.Operation("access"), access: r}
	switch {
	case err != nil:
	case r.Change != nil:
		for i, grant := range r.Change.Grants {
			r.Change.Grants[i] = grant.Canonical()
		}
		in.note = r.Change.String()
	case r.Check != nil:
		in.action = *r.Check
	case r.Audit:
		in.action = access.Operation("audit")
	}
	return in, err
}

// read answers a core.RequestAccess that changes nothing.
func (b *batch) read(c *call, r access.Request) {
	g := b.guard
	var value any
	switch {
	case c.retried > 0 && !c.policy.Enabled && !b.isRecovery(c.request.Credentials) &&
		(g.group().AppliedIndex == 0 || !c.isCurrent && g.mayBeEnabledInLog()):
		c.tryAgain() // a new node does not know whether there are users
		return
	case !c.isCurrent && (r.Check == nil || r.Current):
		c.confirm() // the answer reflects every change that was acknowledged
		return
	case r.Check != nil && (c.policy.Enabled || c.retried > 0):
		identity := access.Identity{Enabled: c.policy.Enabled, User: c.user}
		if u := c.policy.Account(c.user); u != nil {
			identity.Grants = u.Listed()
		}
		if c.claims != "" {
			identity.ClaimNames = b.who.claimNames
		}
		if r.Current && c.policy.Enabled {
			identity.Born = c.policy.Born(c.user)
		}
		value = identity
	case c.retried == 0:
		g.retry(c)
		return
	case r.Users:
		value = c.policy.Summaries()
	default:
		value = g.config.State().Trail
	}
	c.finish(core.Reply{Result: core.Result{Value: access.Encode(value)}})
}
