package grpcapi_test

import (
	"bytes"
	"context"
	"io"
	"math"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
	"github.com/tidelock-raft/tidelock/transport/api/grpcapi"
)

const echo = `local kv = state.map("kv") return { name = "echo", version = 1, commands = {
	echo = function(v) return v end,
	put = function(k, v) emit("put", k) kv:set(k, v) end },
	queries = { get = function(k) return kv:get(k) or fail("none", "no such key") end } }`

// node serves a script, or the machine kv if it is empty.
func node(t *testing.T, script string) (*grpc.ClientConn, *apitest.Node) {
	t.Helper()
	source := scripting.Default()
	if script != "" {
		source = scripting.Source{Name: "echo.lua", Text: []byte(script)}
	}
	m, err := scripting.New(source, scripting.Config{Readers: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	n := apitest.NewNode(session.Wrap(m))
	return serve(t, n), n
}

func valueOf(t *testing.T, v any) *structpb.Value {
	t.Helper()
	value, err := structpb.NewValue(v)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

func TestValuesComeBackAsTheyWere(t *testing.T) {
	c, _ := node(t, echo)
	for _, v := range []any{
		nil, true, "é", "", -1.5, float64(1<<53 - 1), 1e300, []any{1, "x"},
		map[string]any{"@@key": 1, "b": []any{map[string]any{"c": false}}},
		map[string]any{"@bytes": "/w=="}, map[string]any{"@number": "inf"},
		map[string]any{"@map": []any{[]any{7, "x"}}},
	} {
		want := valueOf(t, v)
		got, err := apipb.NewMachineClient(c).Call(t.Context(), &apipb.Request{
			Name: "echo", Args: []*structpb.Value{want},
		})
		if err != nil || !proto.Equal(got.GetValue(), want) || got.GetIndex() == 0 {
			t.Errorf("got %v, %v, want %v", got, err, want)
		}
	}
}

func TestWhatCannotBeSentIsRefused(t *testing.T) {
	c, _ := node(t, echo)
	for want, v := range map[string]*structpb.Value{
		"argument 1: integer 9007199254740992": valueOf(t, 1<<53),
		"argument 1: a key that comes twice":   valueOf(t, map[string]any{"@key": 1, "@@key": 2}),
		"argument 1: a value without a kind":   {},
	} {
		_, err := apipb.NewMachineClient(c).Call(t.Context(), &apipb.Request{
			Name: "echo", Args: []*structpb.Value{v},
		})
		if s := status.Convert(err); s.Code() != codes.InvalidArgument ||
			!strings.HasPrefix(s.Message(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	got, err := apipb.NewMachineClient(c).Call(t.Context(), &apipb.Request{
		Name: "echo", Args: []*structpb.Value{structpb.NewNumberValue(math.Inf(-1))},
	})
	if want := valueOf(t, map[string]any{"@number": "-inf"}); !proto.Equal(got.GetValue(), want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
}

func TestMetadataIsChecked(t *testing.T) {
	c, _ := node(t, echo)
	for _, test := range []struct {
		key, value, error string
		code              codes.Code
	}{
		{"raft-read", "fresh", "malformed", codes.InvalidArgument},
		{"raft-target", "2", "wrong_node", codes.FailedPrecondition},
		{"idempotency-key", "", "malformed", codes.InvalidArgument},
	} {
		var trailer metadata.MD
		_, err := apipb.NewMachineClient(c).Query(with(t, test.key, test.value),
			&apipb.Request{Name: "get"}, grpc.Trailer(&trailer))
		if code, body := bodyOf(err, trailer); code != int(test.code) || body.Error != test.error {
			t.Errorf("%s: got %d, %+v", test.key, code, body)
		}
	}
}

// TestCommandWithKeyIsAppliedOnce repeats a command with its key, and uses the key for another.
func TestCommandWithKeyIsAppliedOnce(t *testing.T) {
	c, _ := node(t, "")
	for i, test := range []struct {
		key, name string
		want      float64
		error     string
	}{
		{"1", "n", 1, ""}, {"1", "n", 1, ""}, {"2", "n", 2, ""}, {"2", "m", 0, "key_reused"},
	} {
		var trailer metadata.MD
		got, err := apipb.NewMachineClient(c).Call(with(t, "idempotency-key", test.key),
			&apipb.Request{Name: "incr", Args: []*structpb.Value{valueOf(t, test.name)}},
			grpc.Trailer(&trailer))
		if _, body := bodyOf(err, trailer); body.Error != test.error ||
			got.GetValue().GetNumberValue() != test.want {
			t.Errorf("call %d: got %v, %+v, want %v, %s", i, got, body, test.want, test.error)
		}
	}
	fields := map[string]any{"a": 1, "b": 2, "c": 3, "d": 4} // which have no order
	for range 20 {
		_, err := apipb.NewKeyValueClient(c).Put(with(t, "idempotency-key", "3"), &apipb.PutRequest{
			Key: "k", Content: &apipb.PutRequest_Value{Value: valueOf(t, fields)},
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// TestErrorsFitIntoTrailers has codes that metadata cannot carry as they are.
func TestErrorsFitIntoTrailers(t *testing.T) {
	c, n := node(t, echo)
	for code, want := range map[string]string{"zu spät": "zu%20sp%C3%A4t", "no way": "no way"} {
		n.Fail(&core.Failure{Code: code, Message: "as you like"})
		var trailer metadata.MD
		_, err := apipb.NewMachineClient(c).Call(t.Context(), &apipb.Request{Name: "echo"},
			grpc.Trailer(&trailer))
		if _, body := bodyOf(err, trailer); body.Error != want || body.Message != "as you like" {
			t.Errorf("%s: got %+v", code, body)
		}
	}
}

func TestKeyValue(t *testing.T) {
	c, _ := node(t, "")
	kv := apipb.NewKeyValueClient(c)
	if _, err := kv.Put(t.Context(), &apipb.PutRequest{
		Key: "k", Content: &apipb.PutRequest_Data{Data: []byte("\xff")},
	}); err != nil {
		t.Fatal(err)
	}
	got, err := kv.Get(t.Context(), &apipb.GetRequest{Key: "k", Data: true})
	if err != nil || string(got.GetData()) != "\xff" || got.GetIndex() != 1 {
		t.Errorf("got %v, %v", got, err)
	}
	if _, err := kv.Put(t.Context(), &apipb.PutRequest{
		Key: "k", Content: &apipb.PutRequest_Value{Value: valueOf(t, "v")},
	}); err != nil {
		t.Fatal(err)
	}
	got, err = kv.Get(t.Context(), &apipb.GetRequest{Key: "k"})
	if err != nil || got.GetValue().GetStringValue() != "v" {
		t.Errorf("got %v, %v", got, err)
	}
	got, err = kv.Delete(t.Context(), &apipb.DeleteRequest{Key: "k"})
	if err != nil || !got.GetValue().GetBoolValue() {
		t.Errorf("got %v, %v", got, err)
	}
	c, _ = node(t, echo)
	_, err = apipb.NewKeyValueClient(c).Get(t.Context(), &apipb.GetRequest{Key: "k"})
	if status.Code(err) != codes.Unimplemented {
		t.Errorf("another machine: got %v", err)
	}
}

func TestStreams(t *testing.T) {
	c, _ := node(t, echo)
	m := apipb.NewMachineClient(c)
	put := func(v any) {
		t.Helper()
		if _, err := m.Call(t.Context(), &apipb.Request{
			Name: "put", Args: []*structpb.Value{valueOf(t, "k"), valueOf(t, v)},
		}); err != nil {
			t.Fatal(err)
		}
	}
	put(1)
	get := &apipb.Request{Name: "get", Args: []*structpb.Value{valueOf(t, "k")}}
	answers, err := m.Follow(t.Context(), get)
	if err != nil {
		t.Fatal(err)
	}
	events, err := m.Watch(t.Context(), &apipb.WatchRequest{Topic: "put", From: "1"})
	if err != nil {
		t.Fatal(err)
	}
	if first, err := events.Recv(); err != nil || first.GetEvent() != nil || first.GetId() != "1.0" {
		t.Errorf("got %v, %v, want a message without news", first, err)
	}
	for i := 1; i <= 3; i++ {
		answer, err := answers.Recv()
		if err != nil || answer.GetValue().GetNumberValue() != float64(i) {
			t.Fatalf("got answer %v, %v, want %d", answer, err, i)
		}
		event, err := events.Recv()
		if err != nil || event.GetEvent().GetStructValue().AsMap()["index"] != float64(i) {
			t.Fatalf("got event %v, %v, want index %d", event, err, i)
		}
		put(i + 1)
	}
	put(nil)
	for err == nil {
		_, err = answers.Recv()
	}
	if code, body := bodyOf(err, answers.Trailer()); code != 9 || body.Error != "none" {
		t.Errorf("a query that is refused: got %v, %+v", err, body)
	}
}

func TestDrainEndsStreams(t *testing.T) {
	var events grpc.ServerStreamingClient[apipb.Event]
	t.Run("serve", func(t *testing.T) {
		c, _ := node(t, echo)
		var err error
		events, err = apipb.NewMachineClient(c).Watch(context.Background(), &apipb.WatchRequest{})
		if err == nil {
			_, err = events.Recv()
		}
		if err != nil {
			t.Fatal(err)
		}
	})
	_, err := events.Recv()
	if code, body := bodyOf(err, events.Trailer()); code != 14 || body.Error != "closed" {
		t.Errorf("got %v, %+v", err, body)
	}
}

func TestHealth(t *testing.T) {
	c, _ := node(t, "")
	h := healthpb.NewHealthClient(c)
	got, err := h.Check(t.Context(), &healthpb.HealthCheckRequest{Service: "tidelock.v1.Machine"})
	if err != nil || got.GetStatus() != healthpb.HealthCheckResponse_SERVING {
		t.Errorf("got %v, %v", got, err)
	}
	_, err = h.Check(t.Context(), &healthpb.HealthCheckRequest{Service: "other"})
	if status.Code(err) != codes.NotFound {
		t.Errorf("another service: got %v", err)
	}
	h = healthpb.NewHealthClient(serve(t, silent{}))
	got, err = h.Check(t.Context(), &healthpb.HealthCheckRequest{})
	if err != nil || got.GetStatus() != healthpb.HealthCheckResponse_NOT_SERVING {
		t.Errorf("a node without a leader: got %v, %v", got, err)
	}
}

// silent is a service that never answers.
type silent struct{}

func (silent) Submit([]core.Request)   {}
func (silent) Status() core.NodeStatus { return core.NodeStatus{Node: 1} }

// TestOutcomeIsToldBeforeTheDeadline has the deadline of gRPC instead of the option.
func TestOutcomeIsToldBeforeTheDeadline(t *testing.T) {
	inMemory(t, silent{}, func(t *testing.T, c apipb.MachineClient) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var trailer metadata.MD
		_, err := c.Call(ctx, &apipb.Request{Name: "any"}, grpc.Trailer(&trailer))
		want := api.Body{Error: "timeout", Outcome: "unknown"}
		if code, body := bodyOf(err, trailer); code != 4 || body.Error != want.Error ||
			body.Outcome != want.Outcome {
			t.Errorf("got %v, %+v", err, body)
		}
	})
}

func TestCluster(t *testing.T) {
	c, _ := node(t, "")
	m := apipb.NewMachineClient(c)
	got, err := m.Status(t.Context(), &emptypb.Empty{})
	if err != nil || got.AsMap()["node"] != 1.0 {
		t.Errorf("status: got %v, %v", got, err)
	}
	got, err = m.Cluster(t.Context(), &apipb.ClusterRequest{Operation: "health"})
	if err != nil || got.AsMap()["leader"] != "node1" {
		t.Errorf("health: got %v, %v", got, err)
	}
	_, err = m.Cluster(t.Context(), &apipb.ClusterRequest{Operation: "explode"})
	if status.Code(err) != codes.InvalidArgument {
		t.Errorf("unknown operation: got %v", err)
	}
}

// TestFullPortRefusesByHTTP2 reads what a connection beyond the limit of the port is sent.
func TestFullPortRefusesByHTTP2(t *testing.T) {
	full := grpcapi.New(grpcapi.Config{}, grpcapi.Node{}).Protocol().Full
	frames := http2.NewFramer(io.Discard, bytes.NewReader(full))
	if f, err := frames.ReadFrame(); err != nil || f.Header().Type != http2.FrameSettings {
		t.Errorf("got %v, %v, want SETTINGS", f, err)
	}
	f, err := frames.ReadFrame()
	away, ok := f.(*http2.GoAwayFrame)
	if err != nil || !ok || !strings.Contains(string(away.DebugData()), "--api-connections") {
		t.Errorf("got %v, %v, want GOAWAY with the reason", f, err)
	}
	if _, err := frames.ReadFrame(); err != io.EOF {
		t.Errorf("got %v behind the last frame", err)
	}
}
