package whole

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
)

// The rules of the seeds with a greedy user.
const (
	serviceRule = iota
	keptRule
	returnRule
	memoryRule
	timeRule
)

// greedJudge collects the verdicts. Its methods may be called from several goroutines.
type greedJudge struct {
	mu        sync.Mutex
	start     time.Time
	all       []rules.Verdict
	isExcused bool // there is a fault, or was one shortly before
}

func (j *greedJudge) begin() {
	j.start, j.all = time.Now(), []rules.Verdict{
		serviceRule: {Rule: "service", Says: "Beside a greedy user, the requests of others succeed."},
		keptRule:    {Rule: "kept", Says: "Others keep their keys and sessions, and get right answers."},
		returnRule:  {Rule: "return", Says: "A refusal says truly when to come back."},
		memoryRule:  {Rule: "memory", Says: "What a node keeps for its users is within the limits."},
		timeRule:    {Rule: "time", Says: "Beside other users, an end user gets a share of the time."},
	}
	for i := range j.all {
		j.all[i].Judged = map[string]int{}
	}
}

func (j *greedJudge) verdicts() []rules.Verdict { return j.all }

func (j *greedJudge) seconds() float64 { return time.Since(j.start).Seconds() }

// excuse sets whether requests may fail. None is on its way.
func (j *greedJudge) excuse(is bool) { j.isExcused = is }

// holds counts an observation, and records a violation unless the rule holds.
func (j *greedJudge) holds(rule int, kind string, holds bool, format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	v := &j.all[rule]
	v.Judged[kind]++
	if !holds && len(v.Violations) < 3 {
		v.Violations = append(v.Violations,
			fmt.Sprintf("%.3fs: %s", j.seconds(), fmt.Sprintf(format, args...)))
	}
}

// succeeds is holds for what a fault excuses.
func (j *greedJudge) succeeds(rule int, kind string, holds bool, format string, args ...any) {
	if !j.isExcused {
		j.holds(rule, kind, holds, format, args...)
	}
}

// modestTime is the time within which a request of a modest user is answered.
const modestTime = time.Second

// modest is a user who sends a few requests, each round over a new connection.
type modest struct {
	w     *greedyWorld
	route route

	counter string // counts the commands; empty: a command has an unknown outcome
	count   int
	rounds  int
	kept    []keptCall
}

// keptCall is a command that may be repeated, with its result.
type keptCall struct {
	route route
	call  invocation
	value string
}

// work sends a command and a query, and follows the query.
func (u *modest) work() {
	l := u.route.open(u.w.Dial)
	defer l.close()
	u.rounds++
	if u.counter == "" {
		u.counter, u.count = strconv.Quote(fmt.Sprint(u.route.protocol, u.rounds)), 0
	}
	c := invocation{function: "count", argument: u.counter}
	if u.route.protocol != byRedis {
		c.key = fmt.Sprint(u.rounds)
	}
	if u.count++; !u.ask(l, "commands", c, fmt.Sprint(u.count)) {
		u.counter = ""
		return
	}
	if c.key != "" {
		u.kept = append(u.kept, keptCall{u.route, c, fmt.Sprint(u.count)})
	}
	c = invocation{function: "counted", argument: u.counter, isQuery: true}
	if u.ask(l, "queries", c, fmt.Sprint(u.count)) && u.route.protocol == byHTTP {
		c.follows = true
		u.ask(l, "followed queries", c, fmt.Sprint(u.count))
	}
}

// ask sends a call, and reports whether it has succeeded.
func (u *modest) ask(l link, kind string, c invocation, want string) bool {
	began := time.Now()
	a := l.do(context.Background(), c)
	took := time.Since(began)
	u.w.judge.succeeds(serviceRule, kind, a.code == "" && took <= modestTime,
		"%s %v: %v after %v", c.function, u.route, a, took)
	if a.code == "" {
		u.w.judge.holds(keptRule, "answers", a.value == want, "%s %v: got %v, want %s", c.function,
			u.route, a, want)
	}
	return a.code == ""
}

// openSession leaves a reply in a session, as a client does whose connection breaks.
func (u *modest) openSession() {
	r := newRoute(byNative, u.route.address, u.route.machine, u.route.token)
	l := r.open(u.w.Dial).(*nativeLink)
	defer l.close()
	id, a := l.openSession(context.Background())
	u.w.judge.holds(serviceRule, "sessions", a.code == "", "open a session %v: %v", r, a)
	counter := fmt.Sprintf(`"session%d"`, id)
	c := invocation{function: "count", argument: counter, session: id, sequence: 1}
	if a.code == "" && u.ask(l, "commands", c, "1") {
		u.kept = append(u.kept, keptCall{r, c, "1"})
	}
}

// checkKept repeats the commands that have a key or a session.
func (u *modest) checkKept() {
	for _, k := range u.kept {
		l, kind := k.route.open(u.w.Dial), "keys"
		if k.call.session != 0 {
			kind = "sessions"
		}
		a := l.do(context.Background(), k.call)
		l.close()
		u.w.judge.holds(keptRule, kind, a.code == "" && a.value == k.value,
			"repeat one of the %s %v: got %v, want %s", kind, k.route, a, k.value)
	}
}
