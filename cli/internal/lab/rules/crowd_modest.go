package rules

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core/session"
)

// modestTime is the time within which a request of a modest user is answered.
const modestTime = time.Second

// modest is a user who sends a few requests, each time over a new connection.
type modest struct {
	user
	counter string // counts the commands; empty: the last one has failed
	count   int
	kept    []keptCall
}

// keptCall is a command that may be repeated, with its result.
type keptCall struct {
	user
	Request
	result    string
	mayExpire bool // its session may be closed early
}

// addModest adds a user for each protocol, and the sender of a webhook.
func (c *Crowd) addModest() {
	vias := []Entrance{Native, HTTP, GRPC, Pipeline}
	if c.HasRedis {
		vias[3] = Redis
	}
	for i, n := range c.seeds.Perm(len(vias)) {
		u := user{w: c.Workload, via: vias[n], machine: c.named(), token: c.Modest[i]}
		c.modest = append(c.modest, &modest{user: u})
	}
	c.modest = append(c.modest, &modest{user: user{w: c.Workload, via: Webhook, machine: c.named()}})
}

func (c *Crowd) eachModest(f func(*modest)) {
	var running sync.WaitGroup
	for _, u := range c.modest {
		c.moveTo(&u.user, u.at)
		running.Go(func() { f(u) }) // ends with the timeouts of the calls
	}
	running.Wait()
}

// Serve lets each modest user send a few requests, and checks the memory. Begin was called before.
func (c *Crowd) Serve() {
	c.eachModest(c.work)
	c.checkMemory()
}

// work sends a command and a query, and follows the query. If the greedy user fills a table of the
// script, it adds a row to that too.
func (c *Crowd) work(u *modest) {
	l := u.open()
	defer l.close()
	if c.way.row.Function != "" {
		c.ask(u.user, l, c.way.Name, c.way.row, "")
	}
	if u.counter == "" {
		u.counter, u.count = quoted(c.newID()), 0
	}
	u.count++
	r, want := Request{Function: "count", Args: []string{u.counter}}, fmt.Sprint(u.count)
	if u.via == Native || u.via == HTTP || u.via == GRPC {
		r.Key = c.newID()
	}
	if !c.ask(u.user, l, "commands", r, want) {
		u.counter = ""
		return
	}
	if r.Key != "" {
		u.kept = append(u.kept, keptCall{u.user, r, want, false})
	}
	r = Request{Function: "counted", Args: r.Args, IsQuery: true}
	if u.via != Webhook && c.ask(u.user, l, "queries", r, want) && u.via == HTTP {
		r.Follows, r.Names = true, []string{"name"}
		c.ask(u.user, l, "followed queries", r, want)
	}
}

// ask makes a call of a modest user, and reports whether it has succeeded. Without a result to
// want, the call has to add its row.
func (c *Crowd) ask(u user, l link, kind string, r Request, want string) bool {
	name := r.Function
	switch u.via {
	case Webhook:
		r.Function, r.Args, kind = "signed", append([]string{quoted(name)}, r.Args...), "webhooks"
	case Route:
		r.Function, r.Args, kind = "visit", append([]string{quoted(name)}, r.Args...), "visits"
	}
	began := time.Now()
	reply := u.call(context.Background(), l, r)
	took := time.Since(began)
	isDone := reply.Outcome == Done && (want != "" || reply.Text == rowsAdded)
	c.observe(c.service, kind, isDone && took <= modestTime,
		"while a user takes %s %v, %s %v is %s after %v: %.300s", c.way.Name, c.greedy, name, u,
		reply.Outcome, took, reply.Text)
	if isDone && want != "" {
		c.retained.Holds("answers", reply.Text == want, "%s %v: got %q, want %s", name, u, reply.Text,
			want)
	}
	return isDone
}

// openSession returns the header of the first command of a new session.
func (u user) openSession(ctx context.Context, l link) (session.Header, Reply) {
	reply := u.call(ctx, l, Request{session: session.Header{Op: session.OpOpen}})
	id, _ := strconv.ParseUint(reply.Text, 10, 64) // it is a number if the call is done
	return session.Header{Op: session.OpCommand, Session: id, Sequence: 1}, reply
}

// leaveReply leaves a reply in a session, as a client does whose connection breaks.
func (c *Crowd) leaveReply(m *modest) {
	if m.token == "" {
		return
	}
	u := m.user
	u.via = Native
	l := u.open()
	defer l.close()
	header, reply := u.openSession(context.Background(), l)
	c.observe(c.service, "sessions", reply.Outcome == Done, "open a session %v: %s", u, reply.Text)
	r := Request{Function: "count", Args: []string{quoted(c.newID())}, session: header}
	// The Pipeline user also leaves a session behind in each call of Crowd.work. These can exceed a
	// shrunk table's limit for idle sessions, and the leader then closes some of that user's.
	mayExpire := m.via == Pipeline && c.way.Shrink > 1
	if reply.Outcome == Done && c.ask(u, l, "commands", r, "1") {
		m.kept = append(m.kept, keptCall{u, r, "1", mayExpire})
	}
}

// CheckKept repeats the modest users' commands that have a key or a session. There is no fault.
func (c *Crowd) CheckKept() {
	for _, u := range c.modest {
		for _, k := range u.kept {
			c.moveTo(&k.user, k.at)
			c.repeatKept(k)
		}
	}
}

func (c *Crowd) repeatKept(k keptCall) {
	l, kind := k.open(), "sessions"
	defer l.close()
	if k.Key != "" {
		kind = "keys"
	}
	var reply Reply
	_ = insist(func() error { // the last reply is judged
		reply = k.call(context.Background(), l, k.Request)
		if reply.Outcome == Done || reply.Outcome == Refused || c.retained.IsViolated() {
			return nil
		}
		return errors.New(reply.Text)
	})
	hasExpired := reply.Outcome == Refused && strings.HasPrefix(reply.Text, session.CodeExpired)
	isRight := reply.Outcome == Done && reply.Text == k.result
	c.retained.Holds(kind, isRight || k.mayExpire && hasExpired,
		"repeat one of the %s %v: got %s, %q, want %s", kind, k.user, reply.Outcome, reply.Text, k.result)
}
