package guard

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/scripting"
)

func inWorld(t *testing.T, test func(w *world)) {
	synctest.Test(t, func(t *testing.T) { test(newWorld(t)) })
}

// pass lets the time of synctest pass.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func TestNodeThatIsBehindCatchesUp(t *testing.T) {
	inWorld(t, func(w *world) {
		ann := w.addUser("ann", access.Write)
		w.change(access.Change{Op: access.Enable})
		w.want(ann, write, "ok") // it was sent on without a stamp at first
		w.addUser("bob", access.Read)
		w.want(&core.Credentials{Certificate: "bob"}, read, "ok")
		w.change(access.Change{
			Op: access.RevokeRole, User: "ann", Grants: []access.Grant{{Role: access.Write}},
		})
		w.want(ann, write, "forbidden: user ann may not call the command put")
		w.change(access.Change{Op: access.Disable})
		w.want(nil, write, "ok")
	})
}

// undecided is the beginning of the answer of a node that cannot catch up.
const undecided = "this node cannot confirm with a leader"

func TestNodeThatIsCutOffRefusesNobodyForGood(t *testing.T) {
	inWorld(t, func(w *world) {
		ann := w.addUser("ann", access.Read)
		w.enable()
		bob := w.addUser("bob", access.Read)
		w.isCutOff = true
		w.want(ann, read, "ok")
		w.want(ann, write, undecided)
		w.want(bob, read, undecided)
		w.isCutOff = false
		w.want(ann, write, "forbidden")
		w.want(bob, read, "ok")
	})
}

// behindLeader is a node whose leader refuses the arguments of all commands.
type behindLeader struct{ *world }

func (l behindLeader) Submit(requests []core.Request) {
	if r := requests[0]; r.Kind == core.RequestCommand {
		failure := &core.Failure{Code: scripting.BadArguments}
		r.Caller.Replied(r.Token, core.Reply{Result: core.Result{Failure: failure}})
		return
	}
	l.world.Submit(requests)
}

func TestRefusalOfALeaderWithAnOlderScriptIsNotFinal(t *testing.T) {
	inWorld(t, func(w *world) {
		w.guard.config.Service = behindLeader{w}
		w.want(nil, write, undecided)
	})
}

func TestNodeThatIsBehindLetsNobodyIn(t *testing.T) {
	for _, r := range []core.Request{
		write, removal, {Kind: core.RequestTransfer, Data: []byte(`{}`)}, {Kind: core.RequestLog},
		{Kind: core.RequestAccess, Data: []byte(`{"users":true}`)},
		changeOf(access.Change{Op: access.Disable}),
	} {
		inWorld(t, func(w *world) {
			w.change(access.Change{Op: access.Enable})
			w.want(nil, r, "unauthenticated")
		})
	}
}

// answer receives the reply to one request.
type answer chan core.Reply

func (a answer) Replied(_ uint64, r core.Reply) { a <- r }

// park submits a query that the node does not answer by itself.
func (w *world) park(from *core.Credentials) answer {
	done, r := make(answer, 1), read
	r.AtLeast, r.Caller, r.Credentials = 100, done, from
	w.guard.Submit([]core.Request{r})
	synctest.Wait()
	return done
}

func TestWaitingQueryIsRefusedAfterRevocation(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addUser("ann", access.Read)
		w.enable()
		done := w.park(&core.Credentials{Certificate: "ann"})
		w.change(access.Change{Op: access.RemoveUser, User: "ann"})
		w.apply()
		w.parked[0].Caller.Replied(0, core.Reply{})
		if got := outcome(<-done); !strings.Contains(got, "who is not a user") {
			w.t.Errorf("got %s", got)
		}
	})
}

func TestRestartedNodeUsesItsLog(t *testing.T) {
	inWorld(t, func(w *world) {
		ann := w.addUser("ann", access.Operate)
		w.enable()
		w.change(access.Change{Op: access.Disable}) // not known to be committed
		w.isCutOff = true
		w.restart()
		w.want(nil, read, undecided)
		w.want(nil, backup, undecided)
		w.want(ann, backup, "ok")
		w.want(ann, removal, "not the leader")
		w.log = w.log[:2] // a leader overwrites the rest
		w.apply()
		w.guard.Start()
		pass(time.Second)
		w.want(nil, read, "ok")
	})
}

func TestClientsCannotNameUsers(t *testing.T) {
	stamped := append(access.Stamp{Content: access.OfCommand, User: "root"}.Append(nil), write.Data...)
	inWorld(t, func(w *world) {
		ann := w.addUser("ann", access.Admin)
		for _, from := range []*core.Credentials{nil, ann} {
			for _, kind := range []core.RequestKind{
				core.RequestSession, core.RequestKeyed, core.RequestStamped,
			} {
				w.want(from, core.Request{Kind: kind, Data: stamped}, "invalid")
			}
			w.want(from, core.Request{Kind: core.RequestTransfer, Data: []byte(`{"user":"root"}`)},
				"invalid")
			w.enable()
		}
		named := read
		named.User = "root"
		w.want(nil, named, "unauthenticated")
		w.want(&core.Credentials{Certificate: access.NodeUser}, read, "unauthenticated")
		w.want(&core.Credentials{Certificate: "root", Gateway: "ann"}, read,
			"forbidden: user ann may not forward")
	})
}

func TestLeaderAdmitsOnlyChangesForItsLevel(t *testing.T) {
	inWorld(t, func(w *world) {
		for level, want := range map[core.FeatureLevel]*core.Failure{
			core.ServedLevel - 1: access.Outdated(), core.ServedLevel: nil,
		} {
			w.level = level
			c := access.Change{Op: access.AddUser, User: fmt.Sprint("user", level), Level: 1}
			w.want(nil, changeOf(c), "ok") // the node replaces Level
			got := admit(w.machine, core.DefaultGroup, core.RequestStamped, w.log[len(w.log)-1].Data)
			if !reflect.DeepEqual(got, want) {
				w.t.Errorf("a change for level %d: got %v, want %v", level, got, want)
			}
		}
	})
}

func TestPatternsHoldForStreams(t *testing.T) {
	inWorld(t, func(w *world) {
		w.change(access.Change{Op: access.AddUser, User: "ann", Grants: []access.Grant{
			{Role: access.Read, On: "query:get"}, {Role: access.Read, On: "topic:paid"},
			{Role: access.Read, On: "keys:ann/*"},
		}})
		w.enable()
		query := func(want, name string, args ...any) {
			w.want(&core.Credentials{Certificate: "ann"},
				callOf(core.RequestQuery, core.Stale, name, args...), want)
		}
		query("ok", "@follow", string(read.Data), "")
		query("forbidden", "@follow", string(callOf(0, 0, "keys").Data), "")
		query("ok", "@events", "paid")
		query("ok", "@events", nil, 0, 0)
		query("forbidden: user ann may not watch all topics", "@events")
		query("ok", "@changes", "ann/a")
		query("forbidden", "@changes", "ann")
		query("forbidden", "@rows", "kv")
		query("forbidden", "@unknown")
	})
}

func TestPasswordsAndTokens(t *testing.T) {
	inWorld(t, func(w *world) {
		ann := w.addUser("ann", access.Read)
		secret, token := access.NewToken("ann", time.Now().Add(time.Hour).UnixMilli())
		bearer := &core.Credentials{Token: secret}
		w.change(access.Change{Op: access.CreateToken, User: "ann", Token: &token})
		w.enable()
		w.want(&core.Credentials{User: "ann", Password: "secret", Address: "b:1"}, read, "ok")
		for i := range 2 * guessBurst { // the same password counts once
			wrong := core.Credentials{User: "ann", Password: fmt.Sprint(i / 2), Address: "a:2"}
			w.want(&wrong, read, "unauthenticated: the user or the password is wrong")
		}
		w.want(ann, read, "too many wrong passwords")
		w.want(&core.Credentials{User: "ann", Password: "secret", Address: "b:1"}, read, "ok")
		w.want(bearer, read, "ok")
		pass(time.Minute)
		next, _ := access.NewPassword("next", 1)
		own := changeOf(access.Change{Op: access.SetPassword, User: "ann", Password: next})
		w.want(ann, changeOf(access.Change{Op: access.SetPassword, User: "root"}), "forbidden")
		w.want(bearer, own, "forbidden")
		w.want(ann, own, "ok")
		w.want(ann, read, "unauthenticated")
		w.want(&core.Credentials{User: "nobody", Password: "next"}, read,
			"unauthenticated: the user or the password is wrong")
		pass(time.Hour)
		w.want(bearer, read, "unauthenticated: the token is wrong, has expired")
		if text := w.logged.String(); strings.Contains(text, "secret") ||
			!strings.Contains(text, `msg=audit user=ann from=a:1 action="user password ann" outcome=ok`) {
			w.t.Errorf("logged %s", text)
		}
	})
}

func TestThrottlingDoesNotTellWhichUsersExist(t *testing.T) {
	inWorld(t, func(w *world) {
		w.addUser("ann", access.Read)
		w.enable()
		guess := func(user string, password int, want string) {
			w.want(&core.Credentials{User: user, Password: fmt.Sprint(password), Address: "a:1"}, read, want)
		}
		for _, user := range []string{"nobody", "ann"} {
			for i := range guessBurst {
				guess(user, i, "unauthenticated")
			}
			guess(user, guessBurst, "too many wrong passwords")
		}
		guess("root", 0, "unauthenticated")
		guess("nobody-else", 0, "unauthenticated")
	})
}

func TestNodeWithoutStateServesNoProfiles(t *testing.T) {
	inWorld(t, func(w *world) {
		want := func(from *core.Credentials, want string) {
			w.t.Helper()
			err := w.guard.Authorize(core.WithCredentials(w.t.Context(), from), access.Operation("debug"))
			if !strings.HasPrefix(fmt.Sprint(err), want) {
				w.t.Errorf("got %v, want %s", err, want)
			}
		}
		w.isCutOff = true
		want(nil, "<nil>") // its state says that access control is off
		w.change(access.Change{Op: access.Enable})
		want(nil, undecided) // its log does not
		log := w.log
		w.log = nil
		w.restart()
		want(nil, undecided)
		path, err := nodedir.WriteRecoveryToken(vfs.OS(), w.dir, w.Wall())
		if err != nil {
			w.t.Fatal(err)
		}
		token, _ := os.ReadFile(path)
		recovery := &core.Credentials{Token: strings.TrimSpace(string(token))}
		want(recovery, "<nil>")
		pass(nodedir.RecoveryTokenTime + time.Minute)
		want(recovery, undecided)
		if err := nodedir.RenewRecoveryToken(vfs.OS(), w.dir, recovery.Token, w.Wall()); err != nil {
			w.t.Fatal(err)
		}
		want(recovery, "<nil>")
		w.log, w.isCutOff = log, false
		want(nil, "unauthenticated")
	})
}

func TestNodeThatHangsServesProfiles(t *testing.T) {
	inWorld(t, func(w *world) {
		w.guard.Start()
		pass(time.Second)
		w.guard.config.Service = nil
		if err := w.guard.Authorize(w.t.Context(), access.Operation("debug")); err != nil {
			w.t.Error(err)
		}
	})
}

func TestQuotas(t *testing.T) {
	inWorld(t, func(w *world) {
		ann, bob := w.addUser("ann", access.Read), w.addUser("bob", access.Read)
		limit := func(q access.Quota) {
			w.change(access.Change{Op: access.SetQuota, User: "ann", Quota: q})
			w.enable()
		}
		limit(access.Quota{Requests: 4})
		for _, n := range []int{4, 2} {
			for range n {
				w.want(ann, read, "ok")
			}
			w.want(ann, read, "user ann exceeds the quota of 4 requests a second")
			w.want(bob, read, "ok")
			pass(time.Second / 2)
		}
		limit(access.Quota{Bytes: 1})
		w.park(ann)
		w.want(ann, read, "user ann exceeds the quota of 1 bytes in flight")
		w.parked[0].Caller.Replied(0, core.Reply{})
		w.want(ann, read, "ok")

		limit(access.Quota{Connections: 1})
		second := &core.Credentials{Certificate: "ann", Address: "a:2"}
		w.want(ann, read, "ok")
		w.want(second, read, "ok") // an idle connection does not count
		w.parked = nil
		w.park(ann)
		w.park(ann)
		for _, r := range w.parked {
			w.want(ann, read, "ok")
			w.want(second, read, "user ann exceeds the quota of 1 connections")
			r.Caller.Replied(0, core.Reply{})
		}
		w.want(second, read, "ok")
	})
}

func TestRecoveryTokenExpires(t *testing.T) {
	inWorld(t, func(w *world) {
		w.enable()
		path, err := nodedir.WriteRecoveryToken(vfs.OS(), w.dir, w.Wall())
		if err != nil {
			w.t.Fatal(err)
		}
		text, _ := os.ReadFile(path)
		from := &core.Credentials{Token: strings.TrimSpace(string(text))}
		w.want(from, removal, "ok")
		w.want(&core.Credentials{Token: from.Token + "A"}, removal, "unauthenticated")
		pass(nodedir.RecoveryTokenTime + time.Second)
		w.want(from, removal, "unauthenticated")
		if err := os.WriteFile(path, []byte("weak"), 0o600); err != nil {
			w.t.Fatal(err)
		}
		w.want(&core.Credentials{Token: "weak"}, removal, "unauthenticated")
	})
}

func TestRecoveryIsRecordedOnce(t *testing.T) {
	inWorld(t, func(w *world) {
		w.enable()
		audit := access.Encode(nodedir.Audit{
			Recovered: true, Time: "noon", Survivors: []core.NodeID{1}, Last: w.log[1].Position,
		})
		if err := os.WriteFile(filepath.Join(w.dir, nodedir.AuditName), audit, 0o600); err != nil {
			w.t.Fatal(err)
		}
		for range 2 {
			w.guard.Start()
			pass(time.Minute)
		}
		trail := w.machine.Access().Trail
		if len(trail) != 3 || !strings.HasPrefix(trail[2].Action, "cluster recover at noon") {
			w.t.Errorf("got %v", trail)
		}
	})
}
