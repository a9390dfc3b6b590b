package server

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/api/gateway"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

const (
	tenantTemplate = "tenant-template"
	likeTemplate   = `{"like":"` + tenantTemplate + `"}`
)

// tenantScript returns a version of a script that counts visits.
func tenantScript(name string, version int) scripting.Source {
	return scripting.Source{Name: "tenant.lua", Text: fmt.Appendf(nil, `
local count = state.value("count", 0)
return {
  name = %q, version = %d,
  commands = { visit = function() count:set(count:get() + 1) return count:get() end },
  queries = { count = function() return count:get() end, version = function() return %[2]d end },
}`, name, version)}
}

// askDirectory sends a request of the node itself, and decodes the reply.
func askDirectory[T any](t *testing.T, n *Node, r directory.Request) (reply T) {
	data := must(n.Do(t.Context(), core.Request{
		Kind: core.RequestDirectory, Data: directory.Encode(r),
	})).Result.Value
	if err := json.Unmarshal(data, &reply); err != nil {
		t.Error(err)
	}
	return reply
}

// pushTenant replaces a version of tenantScript by another.
func pushTenant(t *testing.T, machine *Node, from, to int) {
	old := sha256.Sum256(tenantScript("tenant", from).Text)
	must(machine.Do(t.Context(), core.Request{
		Kind: core.RequestCommand, Data: must(scripting.EncodePush(tenantScript("tenant", to), old)),
	}))
}

// hostGateway starts a gateway that serves all machines, and tenant-7 to clients of Redis. It
// returns its address.
func (n *guardedNode) hostGateway() string {
	g := must(gateway.New(client.Config{Endpoints: []string{n.Addr()}, TLS: n.clientTLS("")}))
	s := must(clients.Serve(clients.Config{
		Listen: "127.0.0.1:0", TLS: must(n.tls.Load(nil)),
		APIs: []clients.API{
			{Name: "http"}, {Name: "grpc"}, {Name: "native"},
			{Name: "redis", Options: map[string]string{"machine": "tenant-7"}},
		},
	}, g))
	n.t.Cleanup(func() { _ = closeAll(nil, s, g) })
	return s.Addr()
}

// onName sends a request for /v1/machines/REST, and returns the status and the body.
func (v *visitor) onName(method, rest, body string, header ...string) string {
	url := "https://" + v.address + "/v1/machines/" + rest
	r := must(http.NewRequest(method, url, strings.NewReader(body)))
	r.Header.Set("Raft-Timeout", "1m")
	r.Header.Set("Authorization", v.header)
	for pair := range slices.Chunk(header, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	response := must(v.http.Do(r))
	defer response.Body.Close()
	return fmt.Sprint(response.StatusCode, " ", string(must(io.ReadAll(response.Body))))
}

func wantText(t *testing.T, got string, texts ...string) {
	t.Helper()
	for _, want := range texts {
		if !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestApplicationCreatesAndDropsMachines(t *testing.T) {
	n := startGuarded(t)
	must(createOn(t, n.Node, tenantTemplate, tenantScript("tenant", 1)).Call(t.Context(), "visit"))
	askDirectory[any](t, n.Node, directory.Request{
		Verb: directory.Set, Name: tenantTemplate, MaxSize: new(int64(1 << 20)),
	})
	for i, address := range []string{n.Addr(), n.hostGateway()} {
		v, name := n.visitor(t, address, "provision", "token"), fmt.Sprint("tenant-", i)
		admin := n.visitor(t, address, "admin", "token")
		wantText(t, v.onName("GET", name, ""), "404 ", "no_machine")
		wantText(t, v.onName("PUT", name, likeTemplate, api.KeyName, "k"), "201 ", `"created":true`)
		wantText(t, admin.onName("POST", name+"/commands/visit", "[]"), `"value":1,`)
		wantText(t, admin.onName("GET", name+"/status", ""), `"max_size":1048576`)
		wantText(t, v.onName("PUT", name, likeTemplate, api.KeyName, "k"), "201 ", `"created":true`)
		wantText(t, v.onName("PUT", name, likeTemplate, api.KeyName, "l"), "200 ", `"created":false`)
		wantText(t, admin.onName("PUT", name, likeTemplate, api.KeyName, "k"), `"created":false`)
		var found struct{ ID string }
		_ = json.Unmarshal([]byte(v.onName("GET", name, "")[len("200 "):]), &found)
		wantText(t, v.onName("DELETE", name+"?id="+found.ID, ""), "200 ", `"dropped":true`)
		wantText(t, v.onName("DELETE", name, ""), "200 ", `"dropped":false`)
		wantText(t, v.onName("PUT", name, likeTemplate), "201 ")
		wantText(t, v.onName("DELETE", name+"?id="+found.ID, ""), "200 ", `"dropped":false`)
		if got := valueOf(t, must(n.Machine(t.Context(), name)), core.RequestQuery, "count"); got != "0" {
			t.Errorf("the next machine has the count %s", got)
		}

		ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", v.header)
		for _, operation := range []string{"drop-machine", "create-machine"} {
			arguments := map[string]any{"name": name}
			if operation == "create-machine" {
				arguments["like"], arguments["max_size"] = tenantTemplate, 1<<19
			}
			got := must(apipb.NewMachineClient(v.grpc).Cluster(ctx, &apipb.ClusterRequest{
				Operation: operation, Arguments: must(structpb.NewStruct(arguments)),
			})).AsMap()
			if got["dropped"] != true && got["created"] != true {
				t.Errorf("%s: got %v", operation, got)
			}
		}
	}
	var records []string
	for _, r := range must(auditOf(t, n.Node)) {
		if r.User == "provision" && strings.Contains(r.Action, "tenant-0") {
			records = append(records, r.Action)
		}
	}
	const made, dropped = "machine create tenant-0 --like tenant-template",
		"machine drop tenant-0 (created with --like tenant-template)"
	if !slices.Equal(records, []string{made, dropped, made, dropped, made + " --max-size 524288"}) {
		t.Errorf("got the records %q", records)
	}
}

func auditOf(t *testing.T, n *Node) (trail []access.Record, _ error) {
	reply := must(n.Do(t.Context(), core.Request{
		Kind: core.RequestAccess, Data: access.Encode(access.Request{Audit: true}),
	}))
	return trail, json.Unmarshal(reply.Result.Value, &trail)
}

func TestApplicationKeepsToItsTemplate(t *testing.T) {
	n := startGuarded(t)
	v, admin := n.visitor(t, n.Addr(), "provision", "token"), n.visitor(t, n.Addr(), "admin", "token")
	wantText(t, v.onName("PUT", "tenant-1", likeTemplate), "404 ", "no_machine", tenantTemplate)
	createOn(t, n.Node, tenantTemplate, tenantScript("tenant", 1))
	createOn(t, n.Node, "tenant-same", tenantScript("tenant", 2))
	createOn(t, n.Node, "tenant-other", tenantScript("other", 1))
	askDirectory[any](t, n.Node, directory.Request{
		Verb: directory.Set, Name: tenantTemplate, MaxSize: new(int64(1 << 20)),
	})
	wantText(t, v.onName("PUT", "tenant-same", likeTemplate), "200 ", `"created":false`)
	wantText(t, v.onName("PUT", "tenant-other", likeTemplate), "409 ", `"exists"`)
	with := func(field string) string { return likeTemplate[:len(likeTemplate)-1] + "," + field + "}" }
	for _, field := range []string{`"max_size":0`, `"max_size":2097152`, `"replicas":3`} {
		wantText(t, v.onName("PUT", "tenant-1", with(field)), "403 ", "template")
	}
	for _, body := range []string{"", "{}", "[]", "null", with(`"replicas":2`), with(`"script":"x"`),
		with(`"name":"tenant-2"`), `{"like":"tenant-1"}`} {
		wantText(t, v.onName("PUT", "tenant-1", body), "400 ")
	}
	wantText(t, admin.onName("PUT", "tenant-1", with(`"max_size":0`)), "201 ")
	wantText(t, admin.onName("PUT", "tenant-2", `{"like":"tenant-1"}`), "201 ")
	wantText(t, admin.onName("PUT", "tenant-3", `{"like":"default"}`), "201 ")
	for _, name := range []string{tenantTemplate, "tenant-same", "tenant-1", "tenant-2", "tenant-3"} {
		wantText(t, v.onName("DELETE", name, ""), "403 ")
	}
	wantText(t, v.onName("DELETE", "default", ""), "400 ")
	wantText(t, v.onName("GET", "tenant-1/script", ""), "403 ")

	var backup bytes.Buffer // a restore keeps the template
	wantText(t, v.onName("PUT", "tenant-4", likeTemplate), "201 ")
	if err := must(n.Machine(t.Context(), "tenant-4")).Backup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	restored := client.RestoredMachine{Name: "tenant-5", Like: tenantTemplate, Replicas: 1}
	must(must(admin.native.BeginRestore(t.Context(), restored, &backup))(t.Context()))
	if err := v.native.DropMachine(t.Context(), "tenant-5"); err != nil {
		t.Error(err)
	}
}

func TestOneOfManyCallersCreatesAMachine(t *testing.T) {
	n := must(Start(t.Context(), alone(t, Config{})))
	defer n.Close()
	createOn(t, n, tenantTemplate, tenantScript("tenant", 1))
	c := must(tidelock.Dial(t.Context(), n.Addr()))
	defer c.Close()
	const machines, callers = 70, 3 // more machines than the directory creates at a time
	var created [machines]atomic.Int32
	var calling sync.WaitGroup
	for i := range machines * callers {
		calling.Go(func() {
			isCreated, err := c.CreateMachine(t.Context(), fmt.Sprint("t", i%machines), tenantTemplate)
			if err != nil {
				t.Error(err)
			} else if isCreated {
				created[i%machines].Add(1)
			}
		})
	}
	calling.Wait()
	for i := range created {
		if got := created[i].Load(); got != 1 {
			t.Errorf("%d callers have created t%d", got, i)
		}
	}
	if !must(c.DropMachine(t.Context(), "t0")) || must(c.DropMachine(t.Context(), "t0")) {
		t.Error("want one drop")
	}
	if _, err := c.CreateMachine(t.Context(), "a", "t0"); !errors.Is(err, tidelock.ErrNoMachine) {
		t.Errorf("got %v, want ErrNoMachine", err)
	}
	one := askDirectory[directory.Directory](t, n, directory.Request{Verb: directory.List, Name: "t1"})
	if len(one.Groups) != 1 || one.Groups[0].Like != tenantTemplate {
		t.Errorf("got %+v, want only t1", one)
	}
}

// TestMachineCreatedDuringAPushGetsTheNewScript pushes to the template while machines are created.
// Those that the directory does not have by then, the pusher would not find.
func TestMachineCreatedDuringAPushGetsTheNewScript(t *testing.T) {
	n := must(Start(t.Context(), alone(t, Config{})))
	defer n.Close()
	template := createOn(t, n, tenantTemplate, tenantScript("tenant", 1))
	provision := func(name string) bool {
		return askDirectory[directory.Outcome](t, n, directory.Request{
			Verb: directory.Provision, Name: name, Like: tenantTemplate, Key: "k",
		}).Changed
	}
	versionOf := func(name string) string {
		return valueOf(t, must(n.Machine(t.Context(), name)), core.RequestQuery, "version")
	}
	var creating sync.WaitGroup
	const machines = 16
	for i := range machines {
		creating.Go(func() { provision(fmt.Sprint("t", i)) })
	}
	list := func() directory.Directory {
		return askDirectory[directory.Directory](t, n, directory.Request{Verb: directory.List})
	}
	for len(list().Groups) < 2 && !t.Failed() { // until all have read the template
	}
	pushTenant(t, template, 1, 2)
	found := list()
	creating.Wait()
	for i := range machines {
		if name := fmt.Sprint("t", i); found.Live(name) == nil && versionOf(name) != "2" {
			t.Errorf("%s is left behind", name)
		}
	}

	// A repeat finishes the comparison, but keeps a script that a push has brought.
	provision("behind")
	provision("ahead")
	ahead := must(n.Machine(t.Context(), "ahead"))
	pushTenant(t, ahead, 2, 3)
	pushTenant(t, ahead, 3, 4)
	pushTenant(t, template, 2, 3)
	if !provision("behind") || !provision("ahead") || versionOf("behind") != "3" ||
		versionOf("ahead") != "4" {
		t.Errorf("got the versions %s and %s, want 3 and 4", versionOf("behind"), versionOf("ahead"))
	}
}

// TestSignUpLeavesARestoreAlone repeats a sign-up before, during and after the tenant's restore.
func TestSignUpLeavesARestoreAlone(t *testing.T) {
	c := alone(t, Config{})
	if err := must(Start(t.Context(), c)).Close(); err != nil {
		t.Fatal(err)
	}
	if err := nodedir.WriteUnrestored(vfs.OS(), c.Dir, []string{"tenant-1"}); err != nil {
		t.Fatal(err)
	}
	n := must(Start(t.Context(), c))
	defer n.Close()
	var backup bytes.Buffer
	template := createOn(t, n, tenantTemplate, tenantScript("tenant", 1))
	if err := template.Backup(t.Context(), &backup); err != nil {
		t.Fatal(err)
	}
	pushTenant(t, template, 1, 2)
	wantText(t, signUp(t, n, "tenant-1"), "not restored yet", "unrestored.txt of node 1")

	to := must(client.New(client.Config{Endpoints: []string{n.Addr()}, Timeout: time.Minute}))
	defer to.Close()
	for _, name := range []string{"tenant-1", "tenant-2", "tenant-3"} { // the restore may be faster
		restored := client.RestoredMachine{Name: name, Like: tenantTemplate, Replicas: 1}
		must(to.BeginRestore(t.Context(), restored, bytes.NewReader(backup.Bytes())))
		wantText(t, signUp(t, n, name), `"changed":false`)
		got := valueOf(t, must(n.Machine(t.Context(), name)), core.RequestQuery, "version")
		if got != "1" {
			t.Errorf("%s has the version %s, want that of the backup", name, got)
		}
	}
}

// signUp makes one attempt to create a machine like tenantTemplate, and returns the answer.
func signUp(t *testing.T, n *Node, name string) string {
	r := directory.Request{Verb: directory.Provision, Name: name, Like: tenantTemplate}
	reply, err := api.Do(t.Context(), n,
		core.Request{Kind: core.RequestDirectory, Data: directory.Encode(r)})
	return fmt.Sprintf("%s %v, busy: %t", reply.Result.Value, err, errors.Is(err, core.ErrBusy))
}

func TestSignUpNeedsTheServicesOfTheTemplate(t *testing.T) {
	c := paying(t, func(http.ResponseWriter, *http.Request) {})
	bank := c.Services["bank"]
	bank.Machines = access.Machines{"tenant-*"}
	c.Machine, c.Services["bank"] = Plugin{}, bank
	n := must(Start(t.Context(), alone(t, c)))
	defer n.Close()
	createOn(t, n, tenantTemplate, payer(1, "bank"))
	wantText(t, signUp(t, n, "tenant-1"), `"changed":true`)
	wantText(t, signUp(t, n, "other"), "does not list this machine", "busy: false")
}

func TestSignUpWorksWhileOneOfThreeNodesIsDown(t *testing.T) {
	nodes := threeWithRoutes(t)
	createOn(t, nodes[0], tenantTemplate, tenantScript("tenant", 1))
	if err := nodes[2].Close(); err != nil {
		t.Fatal(err)
	}
	got := "" // an attempt fails while the node that has stopped is the leader
	for end := time.Now().Add(patience); !strings.Contains(got, `"ready"`) && time.Now().Before(end); {
		got = signUp(t, nodes[0], "tenant-1")
	}
	wantText(t, got, `"state":"ready"`, `"replicas":[1,2]`, `"wanted_replicas":3`)
}

// TestClaimsHoldOnSharedConnections has two tenants on one request for streams, and on one native
// connection, until their grant is revoked.
func TestClaimsHoldOnSharedConnections(t *testing.T) {
	n := startIssuing(t, "")
	claim := []access.Grant{{Role: access.Write, Machine: "tenant-{org}"}}
	n.change(access.Change{
		Op: access.RevokeRole, User: "app", Grants: appGrants,
	})
	createOn(t, n.Node, "tenant-7", tenantScript("tenant", 1))
	createOn(t, n.Node, "tenant-8", tenantScript("tenant", 1))
	seven, eight := n.token("org", 7), n.token("org", 8)
	for _, address := range []string{n.Addr(), n.hostGateway()} {
		n.change(access.Change{Op: access.GrantRole, User: "app", Grants: claim})
		from := &core.Credentials{Token: seven}
		c := must(tidelock.DialConfig(t.Context(), tidelock.Config{
			Endpoints: []string{address}, TLS: n.clientTLS(""), Credentials: from,
		}))
		defer c.Close()
		visit := func(machine string) string {
			_, err := tidelock.Call[int](t.Context(), c.On(machine), "visit")
			return fmt.Sprint(err)
		}
		wantText(t, visit("tenant-7"), "<nil>")
		wantText(t, visit("tenant-8"), "forbidden")

		v := newVisitor(t, address, n.clientTLS(""), from)
		r := must(http.NewRequest("POST", "https://"+address+"/v1/streams", strings.NewReader(
			`{"follow":"count","machine":"tenant-7"}
			{"follow":"count","machine":"tenant-8","token":"`+eight+`"}
			{"follow":"count","machine":"tenant-8"}
			{"watch":"news","machine":"tenant-8"}
			{"follow":"count","machine":"tenant-9"}
			{"follow":"count","machine":"tenant-7","token":"`+eight+`"}
			{"follow":"get","args":["a"]}`)))
		r.Header.Set("Authorization", v.header)
		response := must(v.http.Do(r))
		defer response.Body.Close()
		events, got := bufio.NewScanner(response.Body), make([][]int, 7)
		await := func(want string) { // reads the statuses of the streams; 0 stands for a value
			for fmt.Sprint(got) != want && events.Scan() {
				var e struct {
					Stream, Status int
					Event          string
				}
				data := bytes.TrimPrefix(events.Bytes(), []byte("data: "))
				if json.Unmarshal(data, &e) == nil && e.Event != "alive" {
					got[e.Stream] = append(got[e.Stream], e.Status)
				}
			}
			wantText(t, fmt.Sprint(got), want)
		}
		await("[[0] [0] [403] [403] [403] [403] [403]]")
		n.change(access.Change{Op: access.RevokeRole, User: "app", Grants: claim})
		wantText(t, visit("tenant-7"), "forbidden")
		must(must(n.Machine(t.Context(), "tenant-7")).Call(t.Context(), "visit"))
		await("[[0 403] [0 403] [403] [403] [403] [403] [403]]")
	}
}

func TestEndUsersReachOnlyTheMachineOfTheirClaim(t *testing.T) {
	n := startIssuing(t, "") // its configuration does not list the claim org
	n.change(access.Change{Op: access.GrantRole, User: "app", Grants: []access.Grant{
		{Role: access.Write, Machine: "tenant-{org}"},
	}})
	n.change(access.Change{
		Op: access.RevokeRole, User: "app", Grants: appGrants,
	})
	createOn(t, n.Node, "tenant-7", tenantScript("tenant", 1))
	createOn(t, n.Node, "tenant-8", tenantScript("tenant", 1))
	for _, address := range []string{n.Addr(), n.hostGateway()} {
		as := func(org any) *visitor { // all have the same subject
			return newVisitor(t, address, n.clientTLS(""), &core.Credentials{Token: n.token("org", org)})
		}
		seven, eight := as(7), as([]string{"8"})
		wantText(t, seven.onName("POST", "tenant-7/commands/visit", "[]"), "200 ")
		stream := eight.send("GET /", "/v1/machines/tenant-8/queries/count?follow")
		wantText(t, must(bufio.NewReader(stream.Body).ReadString('}')), `"value":0`)
		cookie := []string{"Cookie", "tidelock_stream=" + seven.from.Token}
		for _, request := range [][3]string{
			{"POST", "/commands/visit", "[]"}, {"POST", "/commands/unknown", "{"},
			{"GET", "/queries/count"}, {"GET", "/queries/count?follow"}, {"GET", "/watch/news"},
			{"POST", "/streams", `{"query":"count"}`},
			{"POST", "/sessions"}, {"GET", "/openapi.json"}, {"GET", "/status"}, {"GET", ""},
		} {
			other := seven.onName(request[0], "tenant-8"+request[1], request[2])
			missing := seven.onName(request[0], "tenant-9"+request[1], request[2])
			wantText(t, other, "403 ")
			if strings.ReplaceAll(missing, "tenant-9", "tenant-8") != other {
				t.Errorf("%v: got %s for a missing machine, and else %s", request, missing, other)
			}
		}
		wantBody(t, n.request(address, "GET /v1/machines/tenant-8/queries/count?follow", cookie...),
			"403 ", "the claim org of the token is for tenant-7")
		_ = stream.Body.Close()
		seven.wantDeclinedBatches("tenant-8")
		seven.wantDeclinedBatches("tenant-9")
		wantText(t, as("*").onName("GET", "tenant-7/queries/count", ""), "403 ", "lacks the claim org")
		wantText(t, as(9).onName("GET", "tenant-9/queries/count", ""), "404 ", "no_machine")
		if address != n.Addr() {
			seven.want("redis call", redisLines("visit"), "allowed")
			eight.want("redis call", redisLines("visit"), "unauthenticated") // its AUTH is refused
		}
		wantText(t, seven.onName("DELETE", "tenant-7", ""), "403 ")
		for name, want := range map[string]string{
			"tenant-7": "allowed", "tenant-8": "forbidden", "tenant-9": "forbidden", "": "forbidden",
		} {
			seven.want("/tidelock.v1.Machine/Call", &apipb.Request{Name: "visit", Machine: name}, want)
		}
	}
	for token, want := range map[string]string{
		n.token("org", 7): "<nil>", n.token("org", 8): "forbidden", n.tokens["app"]: "forbidden",
	} {
		c := must(tidelock.DialConfig(t.Context(), tidelock.Config{
			Endpoints: []string{n.Addr()}, TLS: n.clientTLS(""), Machine: "tenant-7",
			Credentials: &core.Credentials{Token: token},
		}))
		_, err := tidelock.Call[int](t.Context(), c, "visit")
		wantText(t, fmt.Sprint(errors.Join(err, c.Close())), want)
	}
}

// wantDeclinedBatches checks the answers to batches for a machine on which v has no right.
func (v *visitor) wantDeclinedBatches(machine string) {
	for _, body := range []string{
		`{"command":"visit"}`, `{"session":"7.0000000000000001"}` + "\n" + `{"command":"visit","seq":1}`,
	} {
		r := v.send("POST /", "/v1/machines/"+machine+"/batch "+body)
		wantBody(v.t, r, `200 {"call":0,"error":"forbidden"`, `"status":403,"outcome":"declined"}`)
		_ = r.Body.Close()
		if got := r.Header.Get("Raft-Machine-History"); got != "" {
			v.t.Errorf("%s: got history %s, want none", machine, got)
		}
	}
}
