package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
)

// stranger is a gRPC client that knows the name of a service and nothing of its messages.
type stranger struct {
	conn    *grpc.ClientConn
	service protoreflect.ServiceDescriptor
}

// meet asks a server for the description of the service Machine.
func meet(t *testing.T, address string) stranger {
	t.Helper()
	c, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	ctx, cancel := context.WithTimeout(t.Context(), httpTime)
	defer cancel()
	stream, err := reflectionpb.NewServerReflectionClient(c).ServerReflectionInfo(ctx,
		grpc.WaitForReady(true))
	if err != nil {
		t.Fatal(err)
	}
	const name = "tidelock.v1.Machine"
	if err := stream.Send(&reflectionpb.ServerReflectionRequest{
		MessageRequest: &reflectionpb.ServerReflectionRequest_FileContainingSymbol{
			FileContainingSymbol: name,
		},
	}); err != nil {
		t.Fatal(err)
	}
	answer, err := stream.Recv()
	if err != nil {
		t.Fatal(err)
	}
	var described descriptorpb.FileDescriptorSet
	for _, data := range answer.GetFileDescriptorResponse().GetFileDescriptorProto() {
		file := new(descriptorpb.FileDescriptorProto)
		if err := proto.Unmarshal(data, file); err != nil {
			t.Fatal(err)
		}
		described.File = append(described.File, file)
	}
	files, err := protodesc.NewFiles(&described)
	if err != nil {
		t.Fatal(err)
	}
	found, err := files.FindDescriptorByName(name)
	if err != nil {
		t.Fatal(err)
	}
	return stranger{c, found.(protoreflect.ServiceDescriptor)}
}

// call calls a method with a message in JSON, and returns the value of the answer in JSON.
func (s stranger) call(t *testing.T, method protoreflect.Name, message string) string {
	t.Helper()
	m := s.service.Methods().ByName(method)
	request, answer := dynamicpb.NewMessage(m.Input()), dynamicpb.NewMessage(m.Output())
	if err := protojson.Unmarshal([]byte(message), request); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), httpTime)
	defer cancel()
	path := fmt.Sprintf("/%s/%s", s.service.FullName(), method)
	if err := s.conn.Invoke(ctx, path, request, answer); err != nil {
		t.Fatalf("%s %s: %v", method, message, err)
	}
	value := answer.Get(m.Output().Fields().ByName("value")).Message().Interface()
	text, err := protojson.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestGRPCOutlivesTheLeader kills the leader under a client of another node and under a gateway.
// Each command through the gateway is carried out once.
func TestGRPCOutlivesTheLeader(t *testing.T) {
	script, err := filepath.Abs("testdata/herald.lua")
	if err != nil {
		t.Fatal(err)
	}
	c := programs.Cluster(t, 3, "--script", script)
	leader := c.Leader(t)
	address := fmt.Sprintf("127.0.0.1:%d", FreePorts(t, 1)[0])
	gateway := programs.Start(t, c.Dir, "tidelock", "gateway", "--listen", address,
		"--nodes", c.Endpoints(), "--drain-delay", "0s")
	gateway.WaitFor(t, "gateway is running")
	direct, behind := meet(t, c.Node(leader%3+1).API), meet(t, address)
	const last = 20
	for i := range last {
		if i == last/2 {
			c.Node(leader).Kill(t)
		}
		if got, want := behind.call(t, "Call", `{"name":"tell"}`), fmt.Sprint(i+1); got != want {
			t.Fatalf("command %d: got %s", i+1, got)
		}
	}
	if got := direct.call(t, "Query", `{"name":"told"}`); got != fmt.Sprint(last) {
		t.Errorf("the other node: got %s, want %d", got, last)
	}
	if code := gateway.Stop(t); code != exit.OK {
		t.Errorf("the gateway ended with code %d", code)
	}
}
