package server

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	_ "github.com/tidelock-raft/tidelock/transport/api/grpcapi"
	_ "github.com/tidelock-raft/tidelock/transport/api/httpapi"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Who may use a route. Each user is named after its role; none has no role.
const (
	admins    = "admin"
	operators = "operate admin"
	writers   = "write admin"
	readers   = "read write operate admin"
	users     = "none gateway provision " + readers
	everybody = "anonymous " + users
)

const sharedRoute = "POST /v1/batches"

// routeRoles has a request for each route: a URL and a body, a message of gRPC, Redis commands, or
// a request of the native protocol. A request that is allowed may fail for another reason.
var routeRoles = []struct {
	route, allowed string
	request        any
}{
	{"POST /v1/commands/{name}", writers, `/v1/commands/put ["x",1]`},
	{"GET /v1/queries/{name}", readers, "/v1/queries/len"},
	{"GET /v1/queries/{name}", readers, "/v1/queries/len?follow"},
	{"GET /v1/queries/{name}", users, "/v1/queries/get?unknown=1"},
	{"POST /v1/queries/{name}", readers, `/v1/queries/get ["x"]`},
	{"POST /v1/batch", writers, `/v1/batch {"command":"put","args":["x",1]}`},
	{"POST /v1/batch", readers, `/v1/batch {"query":"len"}`},
	{"POST /v1/batch", writers, `/v1/batch {"await":"put"}`},
	{"POST /v1/batch", users, `/v1/batch {"query":"get","args":{"unknown":1}}`},
	{"POST /v1/batches", writers, `/v1/batches {"command":"put","args":["x",1]}`},
	{"POST /v1/batches", readers, `/v1/batches {"query":"len"}`},
	{"POST /v1/batches", users, `/v1/batches {"query":"get","args":{"unknown":1}}`},
	{"POST /v1/sessions", writers, ""},
	{"DELETE /v1/sessions/{session}", users, "/v1/sessions/1.1"},
	{"POST /v1/streams", users, `/v1/streams []`},
	{"GET /v1/watch", readers, ""},
	{"GET /v1/watch/{topic...}", readers, "/v1/watch/paid"},
	{"GET /v1/watch-keys/{prefix...}", readers, "/v1/watch-keys/x"},
	{"GET /v1/identity", users, ""},
	{"POST /v1/stream-cookie", users, ""},
	{"DELETE /v1/stream-cookie", everybody, ""},
	{"POST /v1/eval", readers, `/v1/eval {"source":"1"}`},
	{"GET /v1/state", readers, ""},
	{"GET /v1/state/{collection}", readers, "/v1/state/kv"},
	{"GET /v1/script", readers, ""},
	{"GET /v1/script/stats", readers, ""},
	{"GET /v1/script/logs", admins, ""},
	{"GET /v1/timers", readers, ""},
	{"GET /v1/machines", readers, ""},
	{"GET /v1/machines/{machine_name}", readers + " provision", "/v1/machines/tenant-1"},
	{"GET /v1/machines/{machine_name}", readers, "/v1/machines/shop"},
	{"PUT /v1/machines/{machine_name}", "provision admin",
		`/v1/machines/tenant-1 {"like":"tenant-template"}`},
	{"PUT /v1/machines/{machine_name}", admins, `/v1/machines/tenant-1 {"like":"shop"}`},
	{"DELETE /v1/machines/{machine_name}", "provision admin", "/v1/machines/tenant-1"},
	{"DELETE /v1/machines/{machine_name}", admins, "/v1/machines/tenant-template"},
	{"GET /v1/users", admins, ""},
	{"GET /v1/metrics/recent", readers, ""},
	{"GET /v1/cluster/status", readers, ""},
	{"GET /v1/cluster/members", readers, ""},
	{"GET /v1/cluster/nodes", readers, ""},
	{"GET /v1/cluster/why", readers, ""},
	{"GET /v1/cluster/health", readers, ""},
	{"POST /v1/cluster/change", operators, ""},
	{"POST /v1/cluster/transfer", operators, `/v1/cluster/transfer {"to":9}`},
	{"POST /v1/cluster/resync", operators, `/v1/cluster/resync {"plan":true}`},
	{"POST /v1/cluster/upgrade", operators, ""},
	{"POST /v1/cluster/set-machine", admins, `/v1/cluster/set-machine {"name":"a","replicas":1}`},
	{"POST /set", writers, `/set ["x",1]`},
	{"GET /get", readers, "/get?key=x"},
	{"GET /del", writers, "/del?key=x"},
	{"POST /del", writers, "/del?key=x"},
	{"DELETE /del", writers, "/del?key=x"},
	{"GET /entry", readers, "/entry?key=x"},
	{"GET /keys", readers, ""},
	{"POST /txn", writers, `/txn {"writes":[]}`},
	{"GET /status", readers, ""},
	{"GET /openapi.json", users, ""},
	{"GET /metrics", readers, ""},
	{"GET /v1/debug/log", operators, ""},
	{"GET /v1/debug/config", operators, ""},
	{"GET /v1/debug/pprof/{profile}", operators, "/v1/debug/pprof/heap"},
	{"GET /livez", everybody, ""},
	{"GET /safez", everybody, ""},
	{"GET /readyz", everybody, ""},
	{"GET /ui", everybody, ""},
	{"GET /ui/{file...}", everybody, "/ui/"},

	{"/tidelock.v1.Machine/Call", writers, &apipb.Request{Name: "put"}},
	{"/tidelock.v1.Machine/Query", readers, &apipb.Request{Name: "len"}},
	{"/tidelock.v1.Machine/Follow", readers, &apipb.Request{Name: "len"}},
	{"/tidelock.v1.Machine/Watch", readers, &emptypb.Empty{}},
	{"/tidelock.v1.Machine/Status", readers, &emptypb.Empty{}},
	{"/tidelock.v1.Machine/Cluster", readers, &apipb.ClusterRequest{Operation: "why"}},
	{"/tidelock.v1.Machine/Cluster", operators, &apipb.ClusterRequest{Operation: "change"}},
	{"/tidelock.v1.Machine/Cluster", operators, &apipb.ClusterRequest{Operation: "upgrade"}},
	{"/tidelock.v1.Machine/Describe", users, &emptypb.Empty{}},
	{"/tidelock.v1.KeyValue/Put", writers, &apipb.PutRequest{Content: &apipb.PutRequest_Data{}}},
	{"/tidelock.v1.KeyValue/Get", readers, &emptypb.Empty{}},
	{"/tidelock.v1.KeyValue/Delete", writers, &emptypb.Empty{}},
	{"/tidelock.v1.Servers/StartServer", operators, &apipb.ServerRequest{Id: 1}},
	{"/tidelock.v1.Servers/StopServer", operators, &apipb.ServerRequest{Id: 1}},
	{"/grpc.health.v1.Health/Check", everybody, &emptypb.Empty{}},
	{"/grpc.health.v1.Health/List", everybody, &emptypb.Empty{}},
	{"/grpc.health.v1.Health/Watch", everybody, &emptypb.Empty{}},
	{"/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", everybody, &emptypb.Empty{}},
	{"/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", everybody, &emptypb.Empty{}},

	{"redis login", everybody, redisLines("reset")},
	{"redis connection", users, redisLines("hello 3")},
	{"redis connection", users, redisLines("ping")},
	{"redis pubsub", readers, redisLines("pubsub numpat")},
	{"redis server", operators, redisLines("client list")},
	{"redis traffic", operators, redisLines("slowlog len")},
	{"redis call", users, redisLines("unknown")},
	{"redis call", readers, redisLines("get x")},
	{"redis call", writers, redisLines("put x 1")},
	{"redis call", writers, redisLines("multi\nget x\nput x 1\nexec")},
	{"redis subscribe", readers, redisLines("subscribe paid")},

	{"native command", writers, nativeCall(core.RequestCommand, "put")},
	{"native command", admins, nativeCall(core.RequestCommand, "@push")},
	{"native session", writers, nativeCall(core.RequestCommand, "put")},
	{"native session", admins, nativeCall(core.RequestCommand, "@rollback")},
	{"native keyed", writers, nativeCall(core.RequestKeyed, "put")},
	{"native query", readers, nativeCall(core.RequestQuery, "len")},
	{"native query", readers, nativeCall(core.RequestQuery, "@script")},
	{"native query", admins, nativeCall(core.RequestQuery, "@trial")},
	{"native status", readers, client.Request{}},
	{"native probe", readers, client.Request{Kind: core.RequestProbe}},
	{"native change", operators, client.Request{Kind: core.RequestChange}},
	{"native transfer", operators, client.Request{Kind: core.RequestTransfer}},
	{"native resync", operators, client.Request{Kind: core.RequestResync, Group: 9}},
	{"native admit", operators, client.Request{Kind: core.RequestAdmit}},
	{"native backup", operators, client.Request{Kind: core.RequestBackup}},
	{"native log", operators, client.Request{Kind: core.RequestLog}},
	{"native directory", readers, client.Request{
		Kind: core.RequestDirectory, Data: []byte(`{"verb":"list"}`),
	}},
	{"native access", operators, nativeAccess(access.Request{Audit: true})},
	{"native access", admins, nativeAccess(access.Request{Users: true})},
	{"native access", admins, nativeAccess(access.Request{Change: &access.Change{Op: access.Enable}})},
}

func nativeCall(kind core.RequestKind, name string) client.Request {
	r := client.Request{Kind: kind}
	if kind == core.RequestKeyed {
		r.Data, _ = core.CommandKey{Key: "k"}.AppendBinary(nil)
	}
	call, _ := scripting.EncodeCall(name)
	r.Data = append(r.Data, call...)
	return r
}

func nativeAccess(r access.Request) client.Request {
	return client.Request{Kind: core.RequestAccess, Data: access.Encode(r)}
}

// TestRoutesByRoles sends every route for every role with every kind of credentials, to a node and
// to a gateway that is an admin itself.
func TestRoutesByRoles(t *testing.T) {
	tested := map[string]bool{}
	for _, row := range routeRoles {
		tested[row.route] = true
	}
	for route := range api.Rules {
		if !tested[route] {
			t.Errorf("%s is missing in routeRoles", route)
		}
	}
	n := startGuarded(t)
	for to, address := range map[string]string{"node": n.Addr(), "gateway": n.gateway("front")} {
		for user := range strings.FieldsSeq(everybody) {
			for _, by := range []string{"password", "token", "certificate"} {
				t.Run(to+"/"+user+"/"+by, func(t *testing.T) {
					n.visitor(t, address, user, by).tryRoutes(user, to == "node")
				})
			}
		}
	}
}

func (v *visitor) tryRoutes(user string, hasNative bool) {
	for _, row := range routeRoles {
		if _, isNative := row.request.(client.Request); isNative && !hasNative {
			continue
		}
		if row.route == "GET /safez" && user != "anonymous" { // each request waits for a survey
			continue
		}
		if row.route == sharedRoute && v.from.Key().Token == "" { // it takes only tokens
			continue
		}
		got, want := v.refusal(row.route, row.request), "forbidden: user "+user+" may not "
		switch rule := api.Rules[row.route].Action; {
		case strings.Contains(row.allowed, user):
			want = "allowed"
		case user == "anonymous":
			want = access.Anonymous().Error()
		case rule.Name != "":
			want = access.Forbidden(user, rule).Error()
		}
		if !strings.HasPrefix(got, want) {
			v.t.Errorf("%s %v: got %s, want %s", row.route, row.request, got, want)
		}
	}
}

// visitor is a client in all protocols.
type visitor struct {
	t               *testing.T
	address, header string
	scheme          string
	tls             *tls.Config // nil: plain text
	from            *core.Credentials
	http            *http.Client
	grpc            *grpc.ClientConn
	native, plain   *client.Client // with and without sessions
}

func newVisitor(t *testing.T, address string, c *tls.Config, from *core.Credentials) *visitor {
	v := &visitor{t: t, address: address, header: api.Authorization(from), tls: c, from: from}
	v.http = &http.Client{Transport: &http.Transport{TLSClientConfig: c}, Timeout: time.Minute}
	secured := insecure.NewCredentials()
	v.scheme = "http://"
	if c != nil {
		v.scheme, secured = "https://", credentials.NewTLS(c)
	}
	v.grpc = must(grpc.NewClient("passthrough:///"+address, grpc.WithNoProxy(),
		grpc.WithTransportCredentials(secured)))
	config := client.Config{
		Endpoints: []string{address}, TLS: c, Credentials: from, Timeout: time.Minute,
		DialTimeout: time.Minute, AttemptTimeout: time.Minute,
	}
	v.native = must(client.New(config))
	config.NoSession = true
	v.plain = must(client.New(config))
	t.Cleanup(func() {
		v.http.CloseIdleConnections()
		_ = closeAll(nil, v.grpc, v.native, v.plain)
	})
	return v
}

// refusal returns the refusal of a request by access control as "code: message", or "allowed".
func (v *visitor) refusal(route string, request any) string {
	var err error
	switch r := request.(type) {
	case string:
		err = v.byHTTP(route, r)
	case redisLines:
		err = v.byRedis(r)
	case proto.Message:
		err = v.byGRPC(route, r)
	case client.Request:
		err = v.byNative(route, r)
	}
	if f, _ := errors.AsType[*core.Failure](err); core.IsDenied(err) {
		return f.Error()
	}
	if errors.Is(err, client.ErrUnavailable) {
		return err.Error()
	}
	return "allowed"
}

// send sends a request by HTTP. An empty request is the path of the route.
func (v *visitor) send(route, request string) *http.Response {
	method, path, _ := strings.Cut(route, " ")
	body := ""
	if request != "" {
		path, body, _ = strings.Cut(request, " ")
	}
	if route == sharedRoute {
		body = `{"token":"` + v.from.Token + `"}` + "\n" + body
	}
	r := must(http.NewRequest(method, v.scheme+v.address+path, bytes.NewBufferString(body)))
	r.Header.Set("Raft-Timeout", "1m")
	if v.header != "" && route != sharedRoute {
		r.Header.Set("Authorization", v.header)
	}
	return must(v.http.Do(r))
}

func (v *visitor) byHTTP(route, request string) error {
	response := v.send(route, request)
	defer response.Body.Close()
	if route == "GET /safez" && response.StatusCode == http.StatusServiceUnavailable {
		return nil // the answer of a single node, and of a gateway
	}
	body := struct {
		api.Body
		Status int // a line of a batch has its own
	}{Status: response.StatusCode}
	if kind := response.Header.Get("Content-Type"); strings.HasSuffix(kind, "json") {
		_ = json.NewDecoder(response.Body).Decode(&body) // only that of an error is needed
	}
	if body.Status >= http.StatusInternalServerError {
		return errors.Join(client.ErrUnavailable, errors.New(body.Message))
	}
	names := map[int]string{401: core.CodeUnauthenticated, 403: core.CodeForbidden}
	return &core.Failure{Code: names[body.Status], Message: body.Message}
}

func (v *visitor) byGRPC(method string, request proto.Message) error {
	ctx, cancel := context.WithTimeout(v.t.Context(), time.Minute)
	defer cancel()
	if v.header != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", v.header)
	}
	stream := must(v.grpc.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, method))
	_ = stream.SendMsg(request) // RecvMsg returns the error
	s := status.Convert(stream.RecvMsg(new(emptypb.Empty)))
	if s.Code() == codes.Unavailable || s.Code() == codes.Unimplemented {
		return errors.Join(client.ErrUnavailable, s.Err())
	}
	names := map[codes.Code]string{
		codes.Unauthenticated: core.CodeUnauthenticated, codes.PermissionDenied: core.CodeForbidden,
	}
	return &core.Failure{Code: names[s.Code()], Message: s.Message()}
}

func (v *visitor) byNative(route string, r client.Request) (err error) {
	switch r.Target = v.address; route {
	case "native status":
		_, err = v.native.Status(v.t.Context(), v.address)
	case "native command":
		_, err = v.plain.Do(v.t.Context(), r)
	default:
		_, err = v.native.Do(v.t.Context(), r)
	}
	return err
}
