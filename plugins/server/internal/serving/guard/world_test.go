package guard

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/issuer"
	"github.com/tidelock-raft/tidelock/scripting"
)

// world is a guard with its node. The node applies its log only for a command or a linearizable
// query, like a follower that is behind. It is for tests under synctest.
type world struct {
	core.Store // only State and Entries
	t          *testing.T
	guard      *Guard
	dir        string
	logged     strings.Builder
	issuers    *issuer.Set

	mu       sync.Mutex
	machine  *session.Machine
	log      []core.Entry
	applied  int
	level    core.FeatureLevel
	isCutOff bool           // there is no leader
	parked   []core.Request // queries with AtLeast
}

// newWorld returns a world in which root is an admin, and access control is off.
func newWorld(t *testing.T) *world {
	w := &world{t: t, dir: t.TempDir(), level: core.ServedLevel}
	w.restart()
	w.addUser("root", access.Admin)
	w.apply()
	return w
}

// restart begins with an empty machine and the same log.
func (w *world) restart() {
	inner, err := scripting.New(scripting.KV(), scripting.Config{Language: scripting.NewestLanguage})
	if err != nil {
		w.t.Fatal(err)
	}
	w.machine, w.applied = session.Wrap(inner), 0
	g, err := New(Config{
		Service: w, State: w.machine.Access, Machine: session.ContractOf(inner), Store: w,
		Dir: w.dir, Clock: w, Agreed: w,
		Log: slog.New(slog.NewTextHandler(&w.logged, nil)), Issuers: w.issuers,
	})
	if err != nil {
		w.t.Fatal(err)
	}
	w.guard = g
	w.t.Cleanup(func() { _ = g.Close() })
}

// change appends a change to the log without applying it.
func (w *world) change(c access.Change) {
	s := access.Stamp{Content: access.OfChange, User: access.NodeUser}
	w.append(core.EntrySession, append(s.Append(nil), access.Encode(c)...))
}

// addUser adds a user with the password "secret".
func (w *world) addUser(name string, role access.Role) *core.Credentials {
	password, _ := access.NewPassword("secret", 1)
	w.change(access.Change{
		Op: access.AddUser, User: name, Password: password, Grants: []access.Grant{{Role: role}},
	})
	return &core.Credentials{User: name, Password: "secret", Address: "a:1"}
}

func (w *world) enable() {
	w.change(access.Change{Op: access.Enable})
	w.apply()
}

func (w *world) append(kind core.EntryKind, data []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	at := core.Position{Term: 1, Index: core.Index(len(w.log) + 1)}
	w.log = append(w.log, core.Entry{Position: at, Kind: kind, Data: data})
}

// apply applies the log, and returns the last result.
func (w *world) apply() core.Result {
	w.mu.Lock()
	defer w.mu.Unlock()
	results, _ := w.machine.Apply([]core.Result{{}}, w.log[w.applied:])
	w.applied = len(w.log)
	return results[len(results)-1]
}

func (w *world) Submit(requests []core.Request) {
	for _, r := range requests {
		var reply core.Reply
		switch {
		case r.AtLeast > 0:
			w.parked = append(w.parked, r)
			continue
		case r.Level == core.Stale, r.Kind == core.RequestLog, r.Kind == core.RequestBackup:
		case w.isCutOff:
			reply.Err = &core.NotLeaderError{}
		case r.Kind == core.RequestCommand:
			w.append(core.EntryCommand, r.Data)
			reply.Result = w.apply()
		case r.Kind == core.RequestStamped:
			w.append(core.EntrySession, r.Data)
			reply.Result = w.apply()
		default:
			w.apply()
			reply.Result.Failure = admit(w.machine, core.DefaultGroup, r.Kind, r.Data)
		}
		r.Caller.Replied(r.Token, reply)
	}
}

// admit is Admit by the leader of a group at core.ServedLevel.
func admit(m *session.Machine, g core.GroupID, kind core.RequestKind, data []byte) *core.Failure {
	q := engine.Proposal{Group: g, Level: core.ServedLevel, Kind: kind, Data: data}
	return Admit(&q, m.Access(), session.ContractOf(m.Inner()))
}

func (w *world) Status() core.NodeStatus {
	w.mu.Lock()
	defer w.mu.Unlock()
	return core.NodeStatus{Groups: []core.GroupStatus{{
		Group: core.DefaultGroup, Role: "leader", Leader: 1, AppliedIndex: core.Index(w.applied),
		LastIndex: core.Index(len(w.log)), FeatureLevel: w.level,
	}}}
}

func (w *world) State(core.GroupID) (core.State, error) {
	return core.State{Last: core.Position{Term: 1, Index: core.Index(len(w.log))}}, nil
}

func (w *world) Entries(
	dst []core.Entry, _ core.GroupID, lo, hi core.Index, _ int,
) ([]core.Entry, error) {
	return append(dst, w.log[lo-1:hi-1]...), nil
}

func (w *world) Now() core.Instant { return core.Instant(time.Now().UnixNano()) }
func (w *world) Wall() int64       { return time.Now().UnixNano() }

// want submits a request, and checks that its outcome begins with a text.
func (w *world) want(from *core.Credentials, r core.Request, want string) {
	w.t.Helper()
	r.Credentials = from
	if got := outcome(ask(w.t.Context(), w.guard, r)); !strings.HasPrefix(got, want) {
		w.t.Errorf("kind %d, %q: got %s, want %s", r.Kind, r.Data, got, want)
	}
}

func outcome(r core.Reply) string {
	switch {
	case r.Err != nil:
		return fmt.Sprint(r.Err)
	case r.Result.Failure != nil:
		return r.Result.Failure.Error()
	}
	return "ok"
}

func callOf(kind core.RequestKind, level core.ReadLevel, name string, args ...any) core.Request {
	data, _ := scripting.EncodeCall(name, args...)
	return core.Request{Kind: kind, Level: level, Data: data}
}

var (
	write   = callOf(core.RequestCommand, 0, "put", "x", "1")
	read    = callOf(core.RequestQuery, core.Stale, "get", "x")
	backup  = core.Request{Kind: core.RequestBackup, Data: []byte(`{"stream":1,"piece":0}`)}
	removal = core.Request{
		Kind: core.RequestChange, Data: []byte(`{"steps":[{"op":"remove","node":2}]}`),
	}
)

func changeOf(c access.Change) core.Request {
	return core.Request{Kind: core.RequestAccess, Data: access.Encode(access.Request{Change: &c})}
}
