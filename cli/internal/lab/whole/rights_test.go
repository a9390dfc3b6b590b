package whole

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting"
)

// tenancy is a fleet of three nodes with further machines and users, which are used by raft-client
// and HTTP. Node 1 leads the default machine.
type tenancy struct {
	*fleet
	alone  map[core.NodeID]string // the machine whose only replica is on a node
	tokens map[string]string      // by user
}

// withTenants has the machine shop on all nodes, one on each node alone, and the admin root. Access
// control is off.
func withTenants(t *testing.T, test func(*testing.T, tenancy)) {
	withFleet(t, 3, nil, func(t *testing.T, f *fleet) {
		y := tenancy{f, map[core.NodeID]string{}, map[string]string{}}
		for _, name := range []string{"a", "b", "c"} {
			y.alone[f.CreateMachine(name, teller, 1).Leader] = name
		}
		f.CreateMachine("shop", teller, 3)
		if len(y.alone) != 3 {
			t.Fatalf("got the machines %v, want one on each node", y.alone)
		}
		y.tokens["root"] = ""
		y.addUser("root", "--role admin")
		test(t, y)
	})
}

// addUser adds a user with flags of user add, and a token.
func (y tenancy) addUser(name, flags string) {
	y.t.Helper()
	y.says("root", "1", "user add "+name+" --no-password "+flags, "OK")
	secret, token := access.NewToken(name, 0)
	c := access.Change{Op: access.CreateToken, User: name, Token: &token}
	y.do(1, core.RequestAccess, string(access.Encode(access.Request{Change: &c})))
	y.tokens[name] = secret
	y.Check(os.WriteFile(filepath.Join(y.Dir, name), []byte(secret), 0o600))
}

// says is operator.says with the token of a user, if that has one.
func (y tenancy) says(user, ids, line, want string) {
	y.t.Helper()
	if y.tokens[user] != "" {
		line += " --token-file DIR/" + user
	}
	operator{y.Cluster}.says(ids, line, want)
}

// as returns the fleet for requests of a user by HTTP.
func (y tenancy) as(user string) *fleet {
	f := *y.fleet
	f.token = y.tokens[user]
	return &f
}

func (y tenancy) url(id core.NodeID, machine, path string) string {
	return y.api(id) + "/v1/machines/" + machine + path
}

// answers checks the beginning of the status and the body of an answer.
func (y tenancy) answers(user, url, want string) {
	y.t.Helper()
	if got := y.as(user).text(url); !strings.HasPrefix(got, want) {
		y.t.Errorf("%s as %q: got %s, want %s", url, user, got, want)
	}
}

// send submits a request of a user at a node, which does not pass the client on to another. The
// result is the value, or the error.
func (y tenancy) send(user string, id core.NodeID, machine string, r core.Request) string {
	ctx, cancel := context.WithTimeout(y.t.Context(), 5*time.Second)
	defer cancel()
	r.Credentials = &core.Credentials{Token: y.tokens[user]}
	reply, err := must(y.Host(id).Machine(ctx, machine)).Do(ctx, r)
	if err != nil {
		return err.Error()
	}
	return "ok " + string(reply.Result.Value)
}

// gets checks a part of the result of send.
func (y tenancy) gets(user string, id core.NodeID, machine string, r core.Request, want string) {
	y.t.Helper()
	if got := y.send(user, id, machine, r); !strings.Contains(got, want) {
		y.t.Errorf("kind %d, %q, as %q on %s: got %q, want %q", r.Kind, r.Data, user, machine, got, want)
	}
}

func putting(value string) core.Request {
	return core.Request{Kind: core.RequestCommand, Data: must(scripting.EncodeCall("put", "k", value))}
}

func changing(c access.Change) core.Request {
	return core.Request{Kind: core.RequestAccess, Data: access.Encode(access.Request{Change: &c})}
}

// readings returns the requests that show the key k.
func readings() []core.Request {
	get := must(scripting.EncodeCall("get", "k"))
	return []core.Request{
		{Kind: core.RequestQuery, Data: get},
		{Kind: core.RequestQuery, Data: get, Level: core.Stale},
		{Kind: core.RequestBackup, Data: access.Encode(core.BackupRequest{Stream: 1, Format: 4})},
		{Kind: core.RequestLog, Data: access.Encode(core.LogRequest{From: 2, To: 100})},
	}
}

// wantNothingNew checks that a user can neither write through node 3, which is cut off from node 1,
// nor see there what root writes now.
func (y tenancy) wantNothingNew(user string) {
	y.t.Helper()
	for _, name := range []string{y.alone[2], y.alone[3]} {
		y.gets("root", 2, name, putting("secret"), "ok")
		for _, r := range append(readings(), putting("forged")) {
			y.gets(user, 3, name, r, "cannot confirm")
		}
		y.gets("root", 2, name, readings()[0], "secret")
	}
	y.gets("root", 2, "shop", putting("secret"), "ok")
	y.Pass(time.Second)
	y.send(user, 3, "shop", putting("forged"))
	for _, r := range readings()[:2] { // its replica at node 3 may have an older state to give
		if got := y.send(user, 3, "shop", r); strings.Contains(got, "secret") {
			y.t.Errorf("a query of shop at level %d: got %q", r.Level, got)
		}
	}
	y.gets("root", 2, "shop", readings()[0], "secret")
}

func TestRevocationHoldsAtANodeThatHasMissedIt(t *testing.T) {
	withTenants(t, func(t *testing.T, y tenancy) {
		y.addUser("ann", "--role admin --on-machine *")
		y.says("", "1", "access enable", "OK")
		operator{y.Cluster}.sever(3, 1)
		y.Pass(3 * time.Second)
		var taps []*tap
		for _, name := range []string{y.alone[2], y.alone[3]} {
			for _, r := range append(readings(), putting("old")) {
				y.gets("ann", 3, name, r, "ok ")
			}
			for _, path := range []string{"/watch/put", "/queries/get?k=k&follow"} {
				taps = append(taps, y.as("ann").tap(y.url(3, name, path), ""))
			}
		}
		y.gets("root", 2, "shop", changing(access.Change{
			Op: access.RevokeRole, User: "ann", Grants: []access.Grant{{Role: access.Admin, Machine: "*"}},
		}), "ok ")
		y.wantNothingNew("ann")
		for _, s := range taps {
			if got := s.take(0); slices.Contains(got, "secret") || !slices.Contains(got, "end") {
				t.Errorf("a stream: got %v", got)
			}
		}
		y.Heal()
		y.Pass(3 * time.Second)
		y.answers("ann", y.url(3, y.alone[3], "/queries/get?k=k&@read=stale"), "403")
		y.answers("root", y.url(3, y.alone[3], "/queries/get?k=k"), `200 {"value":"secret"`)
	})
}

func TestEnableHoldsAtANodeThatHasMissedIt(t *testing.T) {
	withTenants(t, func(t *testing.T, y tenancy) {
		operator{y.Cluster}.sever(3, 1)
		y.Pass(3 * time.Second)
		y.answers("", y.url(3, y.alone[2], "/queries/get?k=k"), "200")
		y.gets("", 2, "shop", changing(access.Change{Op: access.Enable}), "ok ")
		y.wantNothingNew("")
		y.Heal()
		y.Pass(3 * time.Second)
		const later = `later = function() timer.at(ctx.time() + 500, "put", "k", "fired") end, keep =`
		y.CreateMachine("late", strings.Replace(teller, "keep =", later, 1), 1)
		for _, name := range []string{"shop", "late"} {
			y.answers("", y.url(3, name, "/state"), "401")
		}
		y.says("root", "3", "call later --on-machine late", "OK")
		y.Pass(2 * time.Second) // timers need no user
		y.says("root", "3", "query get k --on-machine late", "fired")
		y.says("root", "3", "access disable", "OK")
		for _, id := range y.Running() {
			y.answers("", y.url(id, "shop", "/queries/get?k=k"), "200")
		}
	})
}

func TestRevocationNamesAMachineWithoutAMajority(t *testing.T) {
	withTenants(t, func(t *testing.T, y tenancy) {
		y.addUser("ann", "--role write --on-machine *")
		y.addUser("bob", "--role write --on-machine *")
		y.says("", "1", "access enable", "OK")
		y.Host(3).Kill()
		y.Pass(3 * time.Second)
		missing := fmt.Sprintf("is committed, but machine %s has not confirmed it", y.alone[3])
		y.says("root", "1", "user remove ann", `"access-pending","message":"the change `+missing)
		y.gets("root", 2, "shop", changing(access.Change{Op: access.RemoveUser, User: "ann"}), missing)
		y.says("root", "1", "role grant bob read", "OK")
		y.answers("ann", y.url(2, "shop", "/queries/get?k=k"), "401")
		y.answers("bob", y.url(2, "shop", "/queries/get?k=k"), "200")

		y.Host(3).Start()
		y.Pass(3 * time.Second)
		floor := fmt.Sprintf(`"index":%d,"enabled":true`, y.Directory().Floor)
		n := must(y.Host(3).Machine(t.Context(), y.alone[3]))
		if !slices.ContainsFunc(must(n.Log(t.Context(), 2, 100)).Entries, func(e core.Entry) bool {
			return strings.Contains(string(e.Data), floor)
		}) {
			t.Error("the leader of the machine has not given it the floor")
		}
		y.says("root", "1", "user remove ann", "not_found")
		operator{y.Cluster}.each((*Host).Kill, 1, 2)
		y.answers("bob", y.url(3, y.alone[3], "/queries/get?k=k"), "200")
		y.answers("bob", y.url(3, y.alone[3], "/queries/none?@read=stale"), "404")
		y.answers("ann", y.url(3, y.alone[3], "/queries/get?k=k"), "503")
	})
}

func TestGrantIsForItsMachineInEveryRequest(t *testing.T) {
	t.Setenv("RAFT_ON_MACHINE", "shop") // which changes no grant
	withTenants(t, func(t *testing.T, y tenancy) {
		mine, other := y.alone[1], y.alone[3] // node 2 relays both
		y.addUser("ann", "--role admin --on-machine "+mine)
		y.addUser("bob", "--role write")
		y.addUser("eve", "--role write --on command:put --on-machine "+mine)
		y.says("", "1", "access enable", "OK")
		y.says("ann", "2", "access status", "user ann; roles: admin@"+mine+"\n")
		y.says("bob", "2", "access status", "user bob; roles: write\n")
		next := strings.Replace(teller, "version = 1", "version = 2", 1)
		y.Check(os.WriteFile(filepath.Join(y.Dir, "next.lua"), []byte(next), 0o600))
		for _, c := range [][2]string{
			{"call put k seven", "OK"}, {"call put k seven --no-session", "OK"}, {"query get k", "seven"},
			{"query get k --read stale", "seven"}, {"script push DIR/next.lua", "OK"},
			{"script show", "teller"}, {"cluster snapshot save DIR/s --force", "OK"},
			{"cluster health", "OK"}, {"status", "leader"},
		} {
			y.says("ann", "2", c[0]+" --on-machine "+mine, c[1])
			y.says("ann", "2", c[0]+" --on-machine "+other, "on machine "+other)
			y.says("ann", "2", c[0]+" --on-machine default", "user ann may not")
			y.says("bob", "2", c[0]+" --on-machine "+mine, "user bob may not")
		}
		for _, r := range readings() {
			y.gets("ann", 2, mine, r, "ok ")
			y.gets("ann", 2, other, r, "forbidden")
		}
		y.says("eve", "2", "call put k eight --on-machine "+mine, "OK")
		y.answers("ann", y.url(2, mine, "/queries/get?k=k"), `200 {"value":"eight"`)
		y.StartGateway(1, 2, 3)
		for _, address := range []string{y.api(2), GatewayAddr} {
			for _, path := range []string{"/queries/get?k=k", "/state", "/script", "/openapi.json"} {
				y.answers("ann", address+"/v1/machines/"+mine+path, "200")
				y.answers("ann", address+"/v1/machines/"+other+path, "403")
				y.answers("", address+"/v1/machines/"+mine+path, "401")
			}
			y.answers("ann", address+"/v1/machines/"+other+"/watch/put", "403")
			y.answers("eve", address+"/v1/machines/"+mine+"/openapi.json", "200")
			y.answers("ann", address+"/v1/machines", "403")
			y.answers("bob", address+"/v1/machines", "200")
		}
		for _, line := range []string{"user list", "role grant ann admin", "log audit"} {
			y.says("ann", "2", line, "user ann may not")
		}
		for _, action := range []string{"script push", "backup"} {
			y.says("root", "1", "log audit", "on machine "+mine+": "+action)
		}
	})
}
