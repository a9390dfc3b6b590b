package guard

import (
	"maps"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// The cost of a call is counted, not measured: a clock would charge users for the time in which the
// process did not run.
const (
	callCost = 50 * time.Microsecond // polls do not pay it
	stepCost = 8 * time.Nanosecond
	byteCost = 16 * time.Nanosecond // of a request, an entry or a result
	// firstGuess is the expected cost of the steps of a new user's call: their default limit.
	firstGuess = 2_000_000 * stepCost
)

const (
	// windowCost bounds the expected cost of the unanswered commands of each user. The log has one
	// order, so the commands of all others wait for these.
	windowCost = 128 * time.Millisecond
	// Beside other users, an end user gets 1/timeShare of the time, after freeCost at once, and may
	// have crowdedWindow unanswered commands. So many queries use up freeCost until they are answered:
	// that is no fixed limit, because a query may wait for an index.
	timeShare     = 16
	freeCost      = 100 * time.Millisecond
	crowdedWindow = 8
	// crowdedBytes bounds the data of those commands, unless there is only one. Every replica has to
	// sync it before the commands of others.
	crowdedBytes = 256 << 10
	// maxDebt is the debt that is paid in a minute.
	maxDebt = freeCost + time.Minute/timeShare
	// activeTime is how long a user counts as active. Streams send a query more often.
	activeTime = core.Instant(15 * time.Second)
	// minWatchedBytes is the size from which a command counts in the window of any user.
	minWatchedBytes = 16 << 10
)

// accounts divides the time of each machine among its users. Calls that exceed a share wait: see
// turns.go.
type accounts struct {
	mu     sync.Mutex
	all    map[accountKey]*account
	swept  int         // the number of accounts after the last sweep
	active [2]activity // of the last user, and of the last other one
}

type activity struct {
	user string
	at   core.Instant
}

type accountKey struct {
	group core.GroupID
	user  string
}

// account is what a user has cost a machine. Its fields are guarded by accounts.mu.
type account struct {
	key       accountKey
	isEndUser bool
	isWatched atomic.Bool // commands count even if they are small and not of an end user

	commandGuess, queryGuess guess

	debt     time.Duration // what is not paid at the time at; it includes advanced
	advanced time.Duration // the guesses of the unanswered calls
	at       core.Instant
	calls    int           // admitted and not answered
	commands int           // of these
	window   time.Duration // the expected cost of those commands
	bytes    int           // their data

	delayed     int           // calls that wait, or are on their way into waiting or out of it
	delayedCost time.Duration // their fixed costs
	delayedAt   core.Instant  // when the last of them arrived
	waiting     []*call
	wake        chan struct{} // of serve; nil: that is not running
}

// guess is the expected cost of a user's next call, beside its data. It rises at once, and falls
// slowly: a follower may get the answer to a command before it has run that itself.
type guess struct {
	cost    time.Duration
	charged int // calls that Charge has reported, less the answers since; at most maxCharged
}

const maxCharged = 64

// charge notes the cost of the steps of a call.
func (g *guess) charge(cost time.Duration) {
	g.cost, g.charged = max(g.cost/16*15, cost), min(g.charged+1, maxCharged)
}

// answer notes the cost of a result. A call that was not charged had few steps.
func (g *guess) answer(cost time.Duration) {
	if g.charged == 0 {
		g.cost = g.cost / 16 * 15
	}
	if g.cost, g.charged = max(g.cost, cost), max(g.charged-1, 0); g.cost < callCost {
		g.cost = 0
	}
}

// ticket is what a call has to do with an account.
type ticket struct {
	account    *account      // nil: the call does not count
	fixed      time.Duration // its cost without steps and result
	guess      time.Duration
	since      core.Instant // when it began to wait
	isAdmitted bool
}

// Charge counts a call that a machine has run for a user, whichever node has received it; see
// scripting.Machine.ReportCosts.
func (g *Guard) Charge(group core.GroupID, user string, steps int64, commandBytes int) {
	if access.IsBuiltIn(user) {
		return
	}
	cost, now, s := time.Duration(steps)*stepCost, g.config.Clock.Now(), &g.accounts
	if commandBytes == 0 { // queries run in parallel
		cost /= time.Duration(max(runtime.GOMAXPROCS(0)/2, 1))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noteActive(user, now)
	s.charge(s.all[accountKey{group, user}], cost, commandBytes, now)
	if isVisitor(user) {
		s.charge(s.all[accountKey{group, access.Visitors}], cost, commandBytes, now)
	}
}

// charge is Charge for an account, which may be nil. The caller holds mu.
func (s *accounts) charge(a *account, cost time.Duration, commandBytes int, now core.Instant) {
	if a == nil {
		return
	}
	if all := cost + time.Duration(commandBytes)*byteCost; all > callCost {
		s.pay(a, now)
		a.debt = min(a.debt+all, maxDebt+a.advanced)
	}
	if cost > callCost {
		a.guessFor(commandBytes > 0).charge(cost)
		a.updateWatched()
	}
}

// open returns the account of a user who is active now.
func (s *accounts) open(key accountKey, isEndUser bool, now core.Instant) *account {
	s.mu.Lock()
	defer s.mu.Unlock()
	if key.user != access.Visitors {
		s.noteActive(key.user, now)
	}
	if a := s.all[key]; a != nil {
		return a
	}
	if s.all == nil {
		s.all = map[accountKey]*account{}
	}
	if len(s.all) >= max(2*s.swept, firstSweep) {
		maps.DeleteFunc(s.all, func(_ accountKey, a *account) bool {
			s.pay(a, now)
			return a.debt == 0 && a.calls+a.delayed == 0
		})
		s.swept = len(s.all)
	}
	a := &account{key: key, isEndUser: isEndUser}
	a.commandGuess.cost, a.queryGuess.cost = firstGuess, firstGuess
	a.updateWatched()
	s.all[key] = a
	return a
}

// noteActive records that a user is active. The caller holds mu, as for the functions below.
func (s *accounts) noteActive(user string, now core.Instant) {
	if s.active[0].user != user {
		s.active[1] = s.active[0]
	}
	s.active[0] = activity{user, now}
}

// isCrowded reports whether an account is that of an end user beside whom another user is active.
func (s *accounts) isCrowded(a *account, now core.Instant) bool {
	other := s.active[0]
	if other.user == a.key.user {
		other = s.active[1]
	}
	return a.isEndUser && other.user != "" && now-other.at < activeTime
}

// pay lowers a debt by the user's share of the time that has passed, or to zero if not crowded.
func (s *accounts) pay(a *account, now core.Instant) {
	if !s.isCrowded(a, now) {
		a.debt = 0
	}
	if now > a.at {
		a.debt, a.at = max(a.debt-time.Duration(now-a.at)/timeShare, 0), now
	}
}

// admit counts a call as unanswered, if its account has room for it.
func (s *accounts) admit(c *call, now core.Instant) bool {
	t, a, isCommand := &c.ticket, c.ticket.account, c.request.Kind.IsCommand()
	guess := a.guessFor(isCommand).cost
	s.pay(a, now)
	if a.debt > freeCost {
		return false
	}
	if isCommand {
		bytes := a.bytes + len(c.request.Data)
		if a.commands > 0 && (a.window+guess+c.dataCost() > windowCost ||
			(a.commands >= crowdedWindow || bytes > crowdedBytes) && s.isCrowded(a, now)) {
			return false
		}
		a.bytes = bytes
		a.commands, a.window = a.commands+1, a.window+guess+c.dataCost()
	} else {
		guess = max(guess, freeCost/crowdedWindow) // cheap queries say nothing about the next
	}
	t.guess, t.isAdmitted = guess, true
	a.calls, a.debt, a.advanced = a.calls+1, a.debt+guess+t.fixed, a.advanced+guess
	return true
}

// settle replaces the guess for an admitted call by the cost of its result. Charge has its steps.
func (s *accounts) settle(c *call, r *core.Reply) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range [...]*ticket{&c.passed, &c.ticket} {
		if t.isAdmitted {
			t.settle(c, time.Duration(len(r.Result.Value))*byteCost)
		}
	}
}

// settle is accounts.settle for one account, and the cost of the result.
func (t *ticket) settle(c *call, cost time.Duration) {
	a, isCommand := t.account, c.request.Kind.IsCommand()
	if isCommand {
		a.commands, a.window = a.commands-1, a.window-t.guess-c.dataCost()
		a.bytes -= len(c.request.Data)
	}
	a.calls, a.debt, a.advanced = a.calls-1, max(a.debt-t.guess, 0)+cost, a.advanced-t.guess
	a.guessFor(isCommand).answer(cost)
	a.updateWatched()
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

func (a *account) guessFor(isCommand bool) *guess {
	if isCommand {
		return &a.commandGuess
	}
	return &a.queryGuess
}

func (a *account) updateWatched() { a.isWatched.Store(a.commandGuess.cost > 0 || a.delayed > 0) }

// dataCost returns the cost of the data of a call.
func (c *call) dataCost() time.Duration { return time.Duration(len(c.request.Data)) * byteCost }
